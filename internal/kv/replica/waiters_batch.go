package replica

import (
	"github.com/ringkv/ringkv/internal/kv/command"
)

// This file adds blocked commands to the batch of the write that unblocks them; see waiters.go.

// buildBatch returns a batch of the ready waiters followed by the queued calls.
func (r *Replica) buildBatch(queued []*Request) []*Request {
	ws := &r.waiters
	tries := ws.ready
	ws.ready = nil
	calls := make([]*Request, 0, len(queued)+len(tries))
	for _, c := range tries {
		if c.Wait.state == waitReady && !r.blockIfLocked(c) {
			calls = r.appendWithWaiters(calls, c)
		}
	}
	for _, c := range queued {
		if c.Wait == nil || r.registerWaiter(c, len(calls) == 0) {
			calls = r.appendWithWaiters(calls, c)
		}
	}
	return calls
}

// appendWithWaiters appends c to a batch, followed by the waiters that it may unblock. Waiters that those unblock in
// turn come last, as in Redis, so that they cannot overtake waiters on other keys.
func (r *Replica) appendWithWaiters(calls []*Request, c *Request) []*Request {
	calls = append(calls, c)
	signals := r.waiters.markProposed(nil, c)
	for i := 0; i < len(signals); i++ {
		maxElements := signals[i].maxElements
		for _, next := range signals[i].queue.calls {
			if maxElements == 0 {
				break
			}
			if next.Wait.state == waitBlocked && !r.waiterConflicts(next) {
				maxElements--
				calls = append(calls, next)
				signals = r.waiters.markProposed(signals, next)
			}
		}
	}
	return calls
}

// blockIfLocked blocks c if a lock prevents it from running, and reports whether it did.
func (r *Replica) blockIfLocked(c *Request) bool {
	if !r.waiterConflicts(c) {
		return false
	}
	r.block(c)
	return true
}

// keySignal is a key's wait queue with the most elements that a write may add to the key.
type keySignal struct {
	queue       *waitQueue
	maxElements int
}

// markProposed records that c is being proposed, and appends a signal for each awaited key to which it may add
// elements.
func (ws *waiters) markProposed(signals []keySignal, c *Request) []keySignal {
	if c.Wait != nil {
		ws.clock++
		c.Wait.state, c.Wait.triedAt = waitProposed, ws.clock
	}
	if len(ws.all) == 0 {
		return signals
	}
	forEachPushedKey(c.Call, func(key []byte, maxElements int) {
		l := ws.keys[string(key)]
		if l == nil {
			return
		}
		if c.Wait == nil { // for waiters, wakeSuccessors checks afterwards
			ws.clock++
			l.signaledAt = ws.clock
		}
		signals = append(signals, keySignal{l, maxElements})
		if c.Call.Spec.Flags&(command.DenyOOM|command.Internal) == command.DenyOOM { // it may be XADD
			for _, g := range l.groups {
				signals = append(signals, keySignal{g, 1})
			}
		}
	})
	return signals
}
