package resp

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/budget"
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
	input   budget.Hold // the parser's buffer
	queue   budget.Hold // the commands since MULTI
	waiting bool        // waiting for input to grow
	refusal error       // result of that wait; set before the connection is resumed
}

// overBudgetError means that there is no memory for the rest of a request. It is sent to the client, and the connection
// is closed.
type overBudget struct{ error }

// reserveInput reserves memory for the next read. It returns needNothing if that succeeded or the request was rejected.
func (c *conn) reserveInput() need {
	m, p := &c.requests, &c.parser
	if m.waiting {
		if c.open.Load() > 0 {
			return needCalls
		}
		m.waiting = false
		if errors.Is(m.refusal, budget.ErrClosed) {
			return needEnd
		}
		if m.refusal != nil {
			c.refuseInput(m.refusal)
		}
		return nothing
	}
	p.shrink()
	bytes, buffer := p.expected()
	if buffer <= keepReadBuffer {
		m.input.ReleaseAll()
		return nothing
	}
	b := m.input.Budget()
	arguments := int64(len(p.spans)) * argumentBytes
	least := int64(buffer+bytes) + arguments
	if least > b.Capacity() {
		c.refuseInput(b.Refuse(least))
		return nothing
	}
	// A request that needs more than half of the budget with all its copies runs alone rather than not at all.
	more := max(least, min(int64(buffer+(requestCopies-1)*bytes)+arguments, b.Capacity()/2+1)) - m.input.Held()
	if more <= 0 || m.input.Try(more) {
		return nothing
	}
	m.waiting = true
	c.open.Add(1)
	m.input.Wait(more, func(err error) {
		m.refusal = err
		c.ended()
	})
	return needCalls
}

// rejectInput drops the request being read. The connection is closed after the error is sent.
func (c *conn) refuseInput(why error) {
	c.group.err = overBudget{why}
	c.parser.forget()
	c.parser.shrink()
	c.requests.input.ReleaseAll()
}

// reserveQueue reserves memory for one more queued command with the given number of arguments.
func (c *conn) reserveQueue(t *transaction, arguments int) error {
	t.overhead += queuedBytes + int64(arguments)*argumentBytes/requestCopies
	need := int64(t.bytes)*requestCopies + t.overhead
	hold := &c.requests.queue
	switch more := need - hold.Held(); {
	case t.overBudget != nil:
	case need <= requestCopies*keepReadBuffer, more <= 0, hold.Insist(max(more, keepReadBuffer)):
	default:
		*t = transaction{proto: t.proto, database: t.database, user: t.user, overBudget: hold.Budget().Refuse(need)}
		hold.ReleaseAll()
	}
	return t.overBudget
}
