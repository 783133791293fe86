package replica

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// This file wakes waiters after a batch is applied: for elements that were left over, added by a script, or are
// available to a consumer group.

// wakeSuccessors wakes the next waiters on the keys that c popped from or pushed to.
func (r *Replica) wakeSuccessors(c *Request) {
	if c.Call.Spec.Flags&command.Internal != 0 {
		// The command popped nothing, but its client will. Waking all waiters now would send thousands after one
		// element.
		for _, key := range c.Wait.keys {
			r.waiters.offered = append(r.waiters.offered, bytes.Clone(key))
		}
		return
	}
	for _, key := range c.Wait.keys {
		r.serveNext(key)
	}
	forEachPushedKey(c.Call, func(key []byte, _ int) { r.serveNext(key) })
}

// offerAgain wakes the next waiters for offered elements that were not popped. It runs on every tick.
func (r *Replica) offerAgain() {
	ws := &r.waiters
	for _, key := range ws.overdue {
		r.serveNext(key)
	}
	ws.offered, ws.overdue = nil, ws.offered
}

// signalKey records that a script may have added elements to key.
func (ws *waiters) signalKey(key []byte) {
	if ws.keys[string(key)] != nil {
		ws.signaled = append(ws.signaled, bytes.Clone(key))
	}
}

// serveSignaled wakes the waiters on keys signaled by scripts.
func (r *Replica) serveSignaled() {
	for _, key := range r.waiters.signaled {
		r.serveNext(key)
	}
	r.waiters.signaled = nil
}

// serveNext wakes the first waiter on key if the key has data.
func (r *Replica) serveNext(key []byte) {
	l := r.waiters.keys[string(key)]
	if l == nil {
		return
	}
	i := slices.IndexFunc(l.calls, func(c *Request) bool { return c.Wait.state == waitBlocked })
	if i >= 0 && r.hasDataFor(l.calls[i]) {
		r.waiters.markReady(l.calls[i])
		r.host.Wake(r)
	}
	r.serveGroups(l)
}

// serveGroups wakes as many waiters of each consumer group as can be served.
func (r *Replica) serveGroups(l *waitQueue) {
	for _, g := range l.groups {
		left := -1
		for _, c := range g.calls {
			if c.Wait.state != waitBlocked {
				continue
			}
			if left < 0 {
				left = min(r.groupSupply(c), maxWakeups)
			}
			if left == 0 {
				break
			}
			left--
			r.waiters.markReady(c)
			r.host.Wake(r)
		}
	}
}

// serveChanged is serveGroups for the keys that have changed since a revision.
func (r *Replica) serveChanged(since uint64) {
	var queues []*waitQueue
	all := false
	st := r.store.Load()
	st.RLock()
	kept := st.Changes(since, func(ch store.Change) bool {
		all = ch.Kind == store.ChangeClear
		if l := r.waiters.keys[string(ch.Key)]; l != nil && !slices.Contains(queues, l) {
			queues = append(queues, l)
		}
		return !all
	})
	st.RUnlock()
	if !kept || all {
		r.serveAll()
		return
	}
	for _, l := range queues {
		r.serveGroups(l)
	}
}

// serveAll wakes every waiter that has data. It is used when the keys that a batch pushed to are unknown, because some
// of its calls were abandoned.
func (r *Replica) serveAll() {
	for _, c := range r.waiters.all {
		if c.Wait.state == waitBlocked && r.hasDataFor(c) {
			r.waiters.markReady(c)
			r.host.Wake(r)
		}
	}
}
