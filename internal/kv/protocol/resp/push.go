package resp

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// message is a complete RESP3 push (">3\r\n..."), which RESP2 clients receive as an array, or a MONITOR line. It may be
// queued for many clients. It is charged to the budget once, until the last reference is released.
type message struct {
	text   []byte
	budget *budget.Budget
	refs   atomic.Int32
}

// messageBytes is the memory overhead of a message.
const messageBytes = 48

// newMessage returns a message with one reference, owned by the caller. It retains text.
func (s *Server) newMessage(text []byte) *message {
	s.shedBacklog()
	m := &message{text: text, budget: s.options.Budget}
	m.refs.Store(1)
	m.budget.Add(budget.Backlog, int64(cap(text))+messageBytes)
	return m
}

func (m *message) release() {
	if m.refs.Add(-1) == 0 {
		m.budget.Add(budget.Backlog, -int64(cap(m.text))-messageBytes)
	}
}

func releaseAll(messages []*message) {
	for _, m := range messages {
		m.release()
	}
}

// pushQueue holds a client's pending push messages, such as pub/sub messages. Any goroutine may add to it. The
// connection sends them between replies.
type pushQueue struct {
	pendingBytes atomic.Int64 // total size of the queued messages
	// slots accounts for the capacity of long queues. sendingBytes is the length of sending.
	slots        budget.Account
	sendingBytes atomic.Int64

	isEnding atomic.Bool // see closeAfterReplies

	mu        sync.Mutex
	messages  []*message // guarded by mu
	closed    bool       // no more messages are accepted; guarded by mu
	softSince time.Time  // when the soft limit was crossed; guarded by mu

	// batch[next:] holds the messages being moved to the output. Owned by the driver.
	batch   []*message
	next    int
	sending *message // a long message that is being written without copying

	heldSince time.Time // see awaitsOwnWrite; zero if the queued messages have not been held. Owned by the driver.
}

// slotBytes returns the memory charged for a queue of the given capacity: a pointer per slot, plus the garbage left by
// growing it.
func slotBytes(capacity int) int64 {
	if capacity <= maxRetainedPushes {
		return 0
	}
	return 16 * int64(capacity)
}

// backlog returns the memory that the queue pins, assuming that no other client shares its messages.
func (p *pushQueue) backlog() int64 {
	return p.pendingBytes.Load() + p.sendingBytes.Load() + p.slots.Reserved()
}

func (p *pushQueue) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// shutdown drops the queued messages and rejects new ones. It returns false if the queue was already shut down.
func (p *pushQueue) shutdown() bool {
	p.mu.Lock()
	messages, was := p.messages, p.closed
	p.messages, p.closed = nil, true
	p.mu.Unlock()
	releaseAll(messages)
	p.slots.Release(slotBytes(cap(messages)))
	return !was
}

// close releases everything. Only the driver calls it.
func (p *pushQueue) close() {
	p.shutdown()
	releaseAll(p.batch[p.next:])
	p.batch, p.next = nil, 0
	p.releaseSending()
	p.slots.Close()
}

// releaseSending releases the long message once it has been written.
func (p *pushQueue) releaseSending() {
	if p.sending != nil {
		p.sendingBytes.Store(0)
		p.sending.release()
		p.sending = nil
	}
}

// push queues a message for this client only; see pushShared.
func (c *conn) push(text []byte) {
	m := c.server.newMessage(text)
	c.pushShared(m)
	m.release()
}

// pushShared queues a message, to be sent between replies and after earlier messages. Any goroutine may call it. It
// never blocks: a client that does not read is disconnected when it exceeds its output limit.
func (c *conn) pushShared(m *message) {
	p, limit, size := &c.pushes, &c.server.outputLimits.Load().pushes, int64(len(m.text))
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return
	}
	first, oldCap := len(p.messages) == 0, cap(p.messages)
	m.refs.Add(1)
	if p.messages = append(p.messages, m); cap(p.messages) > max(oldCap, maxRetainedPushes) {
		p.slots.Force(slotBytes(cap(p.messages)) - slotBytes(oldCap))
	}
	over := limit.exceeded(p.pendingBytes.Add(size), size, &p.softSince)
	p.mu.Unlock()
	switch {
	case over:
		c.disconnect("closing a client that is not reading its messages")
	case first:
		c.driver.interrupt(c)
	}
}

// disconnect closes a connection that has too many pending messages. Any goroutine may call it.
func (c *conn) disconnect(reason string) {
	if c.pushes.shutdown() {
		c.server.stats.outputLimit.Add(1)
		c.server.options.Logger.Warn(reason, "client", c.id, "address", c.remote, "bytes", c.pushes.pendingBytes.Load())
		go c.close() // closing a TLS connection may block
	}
}

// closeGrace is how long closeAfterReplies waits. The client gets no invalidations meanwhile, so it is below tracking.Bound.
const closeGrace = 500 * time.Millisecond

// closeAfterReplies accepts no further messages, and closes the connection once it has sent the queued ones and answered the commands
// in progress: a RESP3 client would otherwise not learn the outcome of its writes. It returns false if the connection is already
// closing. Any goroutine may call it.
func (c *conn) closeAfterReplies() bool {
	p := &c.pushes
	p.mu.Lock()
	wasClosed := p.closed
	p.closed = true
	p.mu.Unlock()
	if wasClosed {
		return false
	}
	p.isEnding.Store(true)
	c.driver.interrupt(c)
	time.AfterFunc(closeGrace, func() {
		c.close()
		c.client.Disconnect()
	})
	return true
}

// maxRetainedPushes is the queue capacity that a connection retains.
const maxRetainedPushes = 256

// drainPushes moves the queued messages to the output. It returns needNothing unless a write blocks or fails.
func (c *conn) drainPushes() need {
	p := &c.pushes
	if p.isEnding.Load() {
		c.closing = true
	}
	if len(c.unsent) == 0 {
		p.releaseSending()
	}
	switch {
	case p.pendingBytes.Load() == 0, c.shouldDelayPushes():
		return needNothing
	case c.rdbTransfer != nil, c.discardLeft > 0: // never write into an RDB file or after a protocol error
		return needNothing
	}
	p.heldSince = time.Time{}
	for last := false; ; last = true {
		for p.next < len(p.batch) {
			if n := c.appendMessage(p.batch[p.next]); n != needNothing {
				return n
			}
		}
		if capacity := cap(p.batch); capacity > maxRetainedPushes {
			p.batch, p.next = nil, 0
			p.slots.Release(slotBytes(capacity))
		}
		if last {
			return needNothing
		}
		p.mu.Lock()
		p.batch, p.messages, p.next = p.messages, p.batch[:0], 0
		p.mu.Unlock()
	}
}

// shouldDelayPushes reports whether messages should wait for an imminent reply. A client that publishes to itself,
// directly or from a script, gets the reply before the message.
func (c *conn) shouldDelayPushes() bool {
	g := &c.group
	return g.started && g.collected < g.size && !c.hasBlockingCommand() &&
		(time.Since(c.groupStart) < flushGrace || c.awaitsOwnMessages() || c.awaitsOwnWrite())
}

// expectsMessage reports whether the client can tell a message from a reply. It may have sent RESET or HELLO 2 since it was queued.
func (c *conn) expectsMessage(text []byte) bool {
	if text[0] != '>' {
		return c.isMonitor.Load()
	}
	isInvalidation := text[1] == '2' // pub/sub messages have more elements
	return c.proto >= 3 || !isInvalidation && (c.isSubscribed() || c.group.changesSubscriptions)
}

// appendMessage moves the next message to the output. A long message is written without copying.
func (c *conn) appendMessage(m *message) need {
	text := m.text
	if len(c.out) > 0 && len(c.out)+len(text) > maxRetainedOutput {
		if n := c.flush(); n != needNothing {
			return n
		}
	}
	p := &c.pushes
	p.batch[p.next] = nil
	p.next++
	p.pendingBytes.Add(-int64(len(text)))
	if !c.expectsMessage(text) {
		m.release()
		return needNothing
	}
	kind := text[0]
	if kind == '>' && c.proto < 3 {
		kind = '*'
	}
	c.out = append(c.out, kind)
	if len(text) <= maxRetainedOutput {
		c.out = append(c.out, text[1:]...)
		m.release()
		return needNothing
	}
	c.unsentTail, p.sending = text[1:], m
	p.sendingBytes.Store(int64(len(text)))
	n := c.flush()
	if n == needNothing {
		p.releaseSending()
	}
	return n
}
