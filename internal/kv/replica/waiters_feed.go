package replica

import (
	"github.com/ringkv/ringkv/internal/kv/command"
)

// This file adds blocked commands to the batch of the write that unblocks them; see waiters.go.

// buildBatch returns a batch of the ready waiters followed by the queued calls.
func (r *Replica) gather(queued []*Request) []*Request {
	ws := &r.waiters
	tries := ws.due
	ws.due = nil
	calls := make([]*Request, 0, len(queued)+len(tries))
	for _, c := range tries {
		if c.Wait.state == due && !r.barred(c) {
			calls = r.join(calls, c)
		}
	}
	for _, c := range queued {
		if c.Wait == nil || r.receive(c, len(calls) == 0) {
			calls = r.join(calls, c)
		}
	}
	return calls
}

// appendWithWaiters appends c to a batch, followed by the waiters that it may unblock. Waiters that those unblock in
// turn come last, as in Redis, so that they cannot overtake waiters on other keys.
func (r *Replica) join(calls []*Request, c *Request) []*Request {
	calls = append(calls, c)
	fed := r.waiters.bring(nil, c)
	for i := 0; i < len(fed); i++ {
		most := fed[i].most
		for _, next := range fed[i].line.calls {
			if most == 0 {
				break
			}
			if next.Wait.state == resting && !r.isBarred(next) {
				most--
				calls = append(calls, next)
				fed = r.waiters.bring(fed, next)
			}
		}
	}
	return calls
}

// blockIfLocked blocks c if a lock prevents it from running, and reports whether it did.
func (r *Replica) barred(c *Request) bool {
	if !r.isBarred(c) {
		return false
	}
	r.rest(c)
	return true
}

// keySignal is a key's wait queue with the most elements that a write may add to the key.
type feeding struct {
	line *line
	most int
}

// markProposed records that c is being proposed, and appends a signal for each awaited key to which it may add
// elements.
func (ws *waiters) bring(fed []feeding, c *Request) []feeding {
	if c.Wait != nil {
		ws.turn++
		c.Wait.state, c.Wait.tried = trying, ws.turn
	}
	if len(ws.all) == 0 {
		return fed
	}
	feeds(c.Call, func(key []byte, most int) {
		l := ws.keys[string(key)]
		if l == nil {
			return
		}
		if c.Wait == nil { // for waiters, wakeSuccessors checks afterwards
			ws.turn++
			l.fed = ws.turn
		}
		fed = append(fed, feeding{l, most})
		if c.Call.Spec.Flags&(command.DenyOOM|command.Internal) == command.DenyOOM { // it may be XADD
			for _, g := range l.groups {
				fed = append(fed, feeding{g, 1})
			}
		}
	})
	return fed
}
