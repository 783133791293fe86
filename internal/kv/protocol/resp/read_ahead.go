package resp

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// A connection normally reads only after it has answered all commands read so far, so that TCP slows down a client that sends
// too fast. In two cases it reads ahead:
//
//   - The client is blocked. If it closes the connection, the FIN arrives only after everything that it has sent.
//   - The client has stopped reading. Many clients send a whole pipeline before they read, and would otherwise wait forever.
//
// In the second case, the connection can buffer the requests, or execute them and buffer the replies. Either may be much
// smaller than the other, so it keeps the two in balance. If neither fits the budget, see pipelineRefusal.

const (
	// readAheadDelay is how long the socket must stay full before the client is assumed not to be reading.
	readAheadDelay = 50 * time.Millisecond
	// refusalDelay is how long a client whose pipeline has exhausted the budget has to start reading.
	refusalDelay = time.Second
	// Requests and replies are buffered only while less than this many quarters of the budget are in use. Replies get more,
	// because buffering them frees the requests. The last quarter is left for commands to run in.
	inputQuarters, replyQuarters = 2, 3
)

// readAhead holds what a connection buffers while it reads ahead.
type readAhead struct {
	input   byteQueue // follows the parser's buffer
	replies byteQueue // precede conn.unsent
	// socketFullSince is when the socket last accepted data, if it has been full since.
	socketFullSince time.Time
	refusal         *pipelineRefusal // nil unless the rest of the pipeline is refused
	timer           *time.Timer      // see conn.wakeAfter
}

// reserved returns the memory that the buffers hold. Any goroutine may call it.
func (a *readAhead) reserved() int64 {
	return a.input.account.Reserved() + a.replies.account.Reserved()
}

// isInputFull reports whether no more input can be buffered.
func (a *readAhead) isInputFull() bool {
	if a.input.size == 0 || len(a.input.tail()) > 0 {
		return false
	}
	b := a.input.account.Budget()
	if a.socketFullSince.IsZero() && int64(a.input.size) < b.Capacity()/16 {
		return b.Available() < queueChunkBytes // a blocked client that is wrongly thought to be connected loses an element
	}
	return !hasRoom(b, inputQuarters)
}

func hasRoom(b *budget.Budget, quarters int64) bool {
	return b.Used()+queueChunkBytes <= b.Capacity()/4*quarters
}

// bufferReplies buffers as much of b as it should, given that the socket is full, and returns how much that is.
func (a *readAhead) bufferReplies(b []byte) int {
	if a.input.size <= a.replies.size && !a.isInputFull() {
		return 0
	}
	q, taken := &a.replies, 0
	for taken < len(b) {
		if len(q.tail()) == 0 {
			if !hasRoom(q.account.Budget(), replyQuarters) {
				break
			}
			q.grow(queueChunkBytes)
		}
		n := copy(q.tail(), b[taken:])
		q.commit(n)
		taken += n
	}
	return taken
}

func (a *readAhead) close() {
	a.input.account.Close()
	a.replies.account.Close()
	if a.timer != nil {
		a.timer.Stop()
	}
}

// mayReadAhead reports whether it is worth calling readAheadBuffer.
func (c *conn) mayReadAhead() bool {
	waits := !c.ahead.socketFullSince.IsZero() || c.blocking.Load() != nil || c.ahead.refusal != nil
	return waits && !c.parser.unauthenticated && c.rdbTransfer == nil
}

// readAheadBuffer returns the space to read into while the connection waits for something other than input. If it returns nil,
// the driver asks again after the next call to proceed. Otherwise it must pass the result of the read to onReadAhead.
func (c *conn) readAheadBuffer() []byte {
	a := &c.ahead
	stalled := !a.socketFullSince.IsZero()
	switch {
	case !c.mayReadAhead():
		return nil
	case a.refusal != nil:
	case stalled && time.Since(a.socketFullSince) < readAheadDelay:
		c.wakeAfter(readAheadDelay - time.Since(a.socketFullSince))
		return nil
	case !stalled && !c.client.IsBlocked(): // most blocking commands are served at once
		c.wakeAfter(flushGrace)
		return nil
	case a.isInputFull():
		if !c.isDeadlocked() {
			c.wakeAfter(readAheadDelay)
			return nil
		}
		c.refusePipeline()
	}
	if len(a.input.tail()) == 0 {
		if a.input.size == 0 && !stalled {
			a.input.grow(minReadBuffer) // there may be thousands of blocked clients
		} else {
			a.input.grow(queueChunkBytes)
		}
	}
	return a.input.tail()
}

// onReadAhead processes n bytes that were read into the slice returned by readAheadBuffer. n may be 0.
func (c *conn) onReadAhead(n int) need {
	c.ahead.input.commit(n)
	if n > 0 {
		c.lastActive.Store(time.Now().UnixNano())
		c.restartWriteTimeout()
	}
	return c.proceed()
}

// isDeadlocked reports whether a connection that cannot buffer more input has waited too long for the client to read.
func (c *conn) isDeadlocked() bool {
	since := c.writingSince.Load()
	if needsMemory := len(c.unsent) > 0 || c.backpressure.batch > 0 || c.requests.waiting; since == 0 || !needsMemory {
		return false
	}
	timeout := refusalDelay
	if c.ahead.reserved() < c.server.options.Budget.Capacity()/4 {
		// Other clients hold the memory, and may release it. The refusal must come before the client counts as stalled.
		timeout = c.server.options.StallTimeout / 2
	}
	return time.Since(time.Unix(0, since)) > timeout
}

// hasInputAhead reports whether the driver must call serveInputAhead instead of reading from the socket.
func (c *conn) hasInputAhead() bool { return c.ahead.input.size > 0 }

// serveInputAhead serves the next part of the input that was read ahead.
func (c *conn) serveInputAhead() need {
	n := copy(c.parser.readBuffer(), c.ahead.input.front())
	c.ahead.input.consume(n)
	return c.serveInput(n)
}

// wakeAfter makes the driver call proceed after d. It replaces an earlier request.
func (c *conn) wakeAfter(d time.Duration) {
	if a := &c.ahead; a.timer == nil {
		a.timer = time.AfterFunc(d, func() { c.driver.interrupt(c) })
	} else {
		a.timer.Reset(d)
	}
}
