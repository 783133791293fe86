package resp

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/budget"
)

// message is a whole push of RESP3 (">3\r\n..."), which a client that speaks RESP2 gets as an array, or a line of MONITOR. Many
// clients can be owed the same one. It is charged to the budget once, until the last reference is released.
type message struct {
	text   []byte
	budget *budget.Budget
	refs   atomic.Int32
}

// messageBytes is what a message takes besides its text.
const messageBytes = 48

// newMessage returns a message with one reference, the caller's. It keeps the text.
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

// pushed are the messages that a client is owed and that are no replies, such as those of channels.
// Any goroutine adds some; the connection puts them between its replies.
type pushed struct {
	owed atomic.Int64 // bytes of all of them
	// slots pays for long queues. sendingBytes is the length of sending.
	slots        budget.Hold
	sendingBytes atomic.Int64

	mu       sync.Mutex
	messages []*message // guarded by mu
	over     bool       // the client is cut off; guarded by mu
	manyAt   time.Time  // when it was owed more than it may be for long; guarded by mu

	// taken are messages on their way into the output, from next on. They are the driver's.
	taken   []*message
	next    int
	sending *message // a long one that the client takes from where it is
}

// slotBytes returns what is charged for a queue with room for so many messages: a pointer each, and the garbage of its growth.
func slotBytes(room int) int64 {
	if room <= keepPushed {
		return 0
	}
	return 16 * int64(room)
}

// backlog returns the memory that the client keeps in use, if no other is owed the same messages.
func (p *pushed) backlog() int64 { return p.owed.Load() + p.sendingBytes.Load() + p.slots.Held() }

func (p *pushed) isOver() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.over
}

// end drops the queued messages and takes no more. It returns false if that had happened before.
func (p *pushed) end() bool {
	p.mu.Lock()
	messages, was := p.messages, p.over
	p.messages, p.over = nil, true
	p.mu.Unlock()
	releaseAll(messages)
	p.slots.Release(slotBytes(cap(messages)))
	return !was
}

// close releases everything. Only the driver calls it.
func (p *pushed) close() {
	p.end()
	releaseAll(p.taken[p.next:])
	p.taken, p.next = nil, 0
	p.sent()
	p.slots.Close()
}

// sent releases the long message that the client has taken.
func (p *pushed) sent() {
	if p.sending != nil {
		p.sendingBytes.Store(0)
		p.sending.release()
		p.sending = nil
	}
}

// push gives the client a message that no other gets; see pushShared.
func (c *conn) push(text []byte) {
	m := c.server.newMessage(text)
	c.pushShared(m)
	m.release()
}

// pushShared gives the client a message between two replies, after those that were pushed before. Any goroutine may call it,
// and none waits: a client that does not read is cut off when it is owed too much.
func (c *conn) pushShared(m *message) {
	p, limit, size := &c.pushed, &c.server.outputLimits.Load().pushes, int64(len(m.text))
	p.mu.Lock()
	if p.over {
		p.mu.Unlock()
		return
	}
	first, room := len(p.messages) == 0, cap(p.messages)
	m.refs.Add(1)
	if p.messages = append(p.messages, m); cap(p.messages) > max(room, keepPushed) {
		p.slots.Force(slotBytes(cap(p.messages)) - slotBytes(room))
	}
	over := limit.exceeded(p.owed.Add(size), size, &p.manyAt)
	p.mu.Unlock()
	switch {
	case over:
		c.cutOff("closing a client that is not reading its messages")
	case first:
		c.driver.stir(c)
	}
}

// cutOff ends a connection that is owed too many messages. Any goroutine may call it.
func (c *conn) cutOff(why string) {
	if c.pushed.end() {
		c.server.stats.outputLimit.Add(1)
		c.server.options.Logger.Warn(why, "client", c.id, "address", c.remote, "bytes", c.pushed.owed.Load())
		go c.wire.Close() // with TLS it may wait
	}
}

// keepPushed is for how many messages a connection keeps room.
const keepPushed = 256

// takePushed puts what was pushed until now into the output. It returns nothing when that is all there.
func (c *conn) takePushed() need {
	p := &c.pushed
	if len(c.rest) == 0 {
		p.sent()
	}
	switch {
	case p.owed.Load() == 0, c.repliesFirst():
		return nothing
	case c.copying != nil, c.dropping > 0: // nothing may come into a file, or after the last word
		return nothing
	}
	for last := false; ; last = true {
		for p.next < len(p.taken) {
			if n := c.takeMessage(p.taken[p.next]); n != nothing {
				return n
			}
		}
		if room := cap(p.taken); room > keepPushed {
			p.taken, p.next = nil, 0
			p.slots.Release(slotBytes(room))
		}
		if last {
			return nothing
		}
		p.mu.Lock()
		p.taken, p.messages, p.next = p.messages, p.taken[:0], 0
		p.mu.Unlock()
	}
}

// repliesFirst tells whether messages wait for a reply that will be there in a moment: who publishes to
// himself, or runs a script that does, gets the message after the reply.
func (c *conn) repliesFirst() bool {
	g := &c.group
	return g.begun && g.collected < g.size && !c.waits() && (time.Since(c.groupBegan) < flushGrace || c.awaitsOwnMessages())
}

// takeMessage puts the next message into the output. A long one the client takes from where it is.
func (c *conn) takeMessage(m *message) need {
	text := m.text
	if len(c.out) > 0 && len(c.out)+len(text) > keepOutput {
		if n := c.flush(); n != nothing {
			return n
		}
	}
	p := &c.pushed
	p.taken[p.next] = nil
	p.next++
	p.owed.Add(-int64(len(text)))
	kind := text[0]
	if kind == '>' && c.proto < 3 {
		kind = '*'
	}
	c.out = append(c.out, kind)
	if len(text) <= keepOutput {
		c.out = append(c.out, text[1:]...)
		m.release()
		return nothing
	}
	c.tail, p.sending = text[1:], m
	p.sendingBytes.Store(int64(len(text)))
	n := c.flush()
	if n == nothing {
		p.sent()
	}
	return n
}
