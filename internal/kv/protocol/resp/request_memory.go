package resp

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

const (
	// requestCopies is the number of copies of a write that are in memory until it is applied: in the connection's
	// buffer, in its log entry, and in transit to the disk and to other replicas.
	requestCopies = 4
	// argumentBytes and queuedBytes are the memory overhead of an argument and of a queued command.
	argumentBytes = 100
	queuedBytes   = 200
)

// requestMemory accounts for a connection's large requests. Requests that fit in maxRetainedInput are not charged.
type requestMemory struct {
	input      budget.Account // the parser's buffer
	queue      budget.Account // the commands since MULTI
	watched    budget.Account // the keys of WATCH
	watchBytes int64          // what those keys need, including the part that is not charged
	waiting    bool           // waiting for input to grow
	reserveErr error          // result of that wait; set before the connection is resumed
}

// overBudgetError means that there is no memory for the rest of a request. It is sent to the client, and the connection
// is closed.
type overBudgetError struct{ error }

// reserveInput reserves memory for the next read. It returns needNothing if that succeeded or the request was rejected.
func (c *conn) reserveInput() need {
	m, p := &c.requests, &c.parser
	if m.waiting {
		if c.inFlight.Load() > 0 {
			return needCalls
		}
		m.waiting = false
		if errors.Is(m.reserveErr, budget.ErrClosed) {
			return needClose
		}
		if m.reserveErr != nil {
			c.rejectInput(m.reserveErr)
		}
		return needNothing
	}
	p.shrink()
	bytes, buffer := p.expected()
	if buffer <= maxRetainedInput {
		m.input.ReleaseAll()
		return needNothing
	}
	b := m.input.Budget()
	arguments := int64(len(p.spans)) * argumentBytes
	least := int64(buffer+bytes) + arguments
	if least > b.Capacity() {
		c.rejectInput(b.Refuse(least))
		return needNothing
	}
	// A request that needs more than half of the budget with all its copies runs alone rather than not at all.
	more := max(least, min(int64(buffer+(requestCopies-1)*bytes)+arguments, b.Capacity()/2+1)) - m.input.Reserved()
	more -= c.ahead.input.account.Reserved() // moves into the buffer, so waiting for it would never end
	if more <= 0 || m.input.TryReserve(more) {
		return needNothing
	}
	m.waiting = true
	c.inFlight.Add(1)
	m.input.Wait(more, func(err error) {
		m.reserveErr = err
		c.finishInFlight()
	})
	return needCalls
}

// rejectInput drops the request being read. The connection is closed after the error is sent.
func (c *conn) rejectInput(reason error) {
	c.group.err = overBudgetError{reason}
	c.parser.discard()
	c.parser.shrink()
	c.requests.input.ReleaseAll()
}

// reserveQueue reserves memory for one more queued command with the given number of arguments.
func (c *conn) reserveQueue(t *transaction, arguments int) error {
	t.overhead += queuedBytes + int64(arguments)*argumentBytes/requestCopies
	need := int64(t.bytes)*requestCopies + t.overhead
	hold := &c.requests.queue
	switch more := need - hold.Reserved(); {
	case t.overBudget != nil:
	case need <= requestCopies*maxRetainedInput, more <= 0, hold.TryOverdraw(max(more, maxRetainedInput)):
	default:
		*t = transaction{proto: t.proto, database: t.database, user: t.user, overBudget: hold.Budget().Refuse(need)}
		hold.ReleaseAll()
	}
	return t.overBudget
}

// chargeQueuedReply reserves memory for the reply to a connection-scoped command of a transaction, which starts at offset from. If
// that fails, it discards the reply.
func (c *conn) chargeQueuedReply(r *command.Reply, from int) {
	const copies = 3 // the buffer grows as replies are appended
	size := len(r.Buf) - from
	if size > queuedBytes && len(r.Buf) > maxRetainedInput && !c.requests.queue.TryOverdraw(copies*int64(size)) {
		c.server.options.Budget.CountRefusal()
		r.Buf = r.Buf[:from]
		r.Error(command.ErrReplyDiscarded)
	}
}

// reserveWatch reserves memory for watching more keys, which become part of the transaction's request.
func (c *conn) reserveWatch(keys [][]byte) error {
	m := &c.requests
	need := m.watchBytes
	for _, key := range keys {
		need += 2*argumentBytes + int64(len(key))*requestCopies
	}
	if need > requestCopies*maxRetainedInput && !m.watched.TryOverdraw(need-m.watched.Reserved()) {
		return m.watched.Budget().Refuse(need)
	}
	m.watchBytes = need
	return nil
}

// unwatchAll forgets the watched keys and releases their memory.
func (c *conn) unwatchAll() {
	if c.watched != nil {
		c.isWatching.Store(false)
	}
	c.watched, c.watchedKeys = nil, nil
	if c.requests.watchBytes > 0 {
		c.requests.watchBytes = 0
		c.requests.watched.ReleaseAll()
	}
}
