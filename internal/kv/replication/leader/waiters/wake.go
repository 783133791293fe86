package waiters

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file wakes waiters after a batch is applied: for elements that were left over, added by a script, unlocked by a
// transaction, or are available to a consumer group.

// Applied implements replica.Hook.
func (s *Set) Applied(e replica.Applied) {
	s.served.track(s.leader.State(), e.RevisionBefore, s.leader.Clock())
	s.served.add(e.Served, e.RevisionAfter, s.leader.Clock())
	signaled := s.signaled
	s.signaled = nil
	defer s.advanceAndWake()
	s.serveAppliedPushes()
	if len(s.all) == 0 {
		return
	}
	for _, key := range signaled {
		s.serveNext(key)
	}
	if e.Unattended {
		s.serveAll() // the keys that the entry pushed to are unknown
	} else if s.grouped > 0 || s.watches > 0 {
		s.serveChanged(e.RevisionBefore)
	}
	if !e.TxnProgressed {
		return
	}
	for _, key := range e.Unlocked {
		s.serveNext(key)
	}
	if s.lockSkipped || slices.ContainsFunc(e.Unlocked, ring.IsWholePartitionKey) { // that lock does not name the keys that have changed
		s.lockSkipped, s.nextTimeout = false, 0 // a waiter that has been ended has no data, and no timeout that would wake it
		s.serveAll()
	}
}

// unservedPush is a write to a key whose waiter was passed over because of a lock. The next step of a transaction does not suffice to wake
// that waiter: the step may already be in the log, ahead of the write, and be the last.
type unservedPush struct {
	in  replica.Proposal
	key string
}

// recordUnserved records an unservedPush in the batch that is being built.
func (s *Set) recordUnserved(key string) {
	push := unservedPush{in: s.leader.NextProposal(), key: key}
	if len(s.unserved) == 0 || s.unserved[len(s.unserved)-1] != push {
		s.unserved = append(s.unserved, push)
	}
}

// serveAppliedPushes wakes the waiters of each unservedPush that has been applied.
func (s *Set) serveAppliedPushes() {
	for len(s.unserved) > 0 && !s.leader.InFlight(s.unserved[0].in) {
		s.serveNext([]byte(s.unserved[0].key))
		s.unserved = s.unserved[1:]
	}
}

// KeyListener implements replica.Waiters.
func (s *Set) KeyListener() func(key []byte) {
	if len(s.all) == 0 {
		return nil
	}
	return s.signalKey
}

// signal records that a script may have added elements to key.
func (s *Set) signal(key []byte) {
	if s.keys[string(key)] != nil {
		s.signaled = append(s.signaled, bytes.Clone(key))
		s.reserveSignaled(key)
	}
}

// markReady schedules w for a retry in the next batch.
func (s *Set) markReady(w *waiter) {
	w.state = waitReady
	s.ready = append(s.ready, w)
}

// wake is like markReady, and asks for a round in which to propose that batch.
func (s *Set) wake(w *waiter) {
	s.markReady(w)
	s.leader.Wake()
}

// wakeSuccessors wakes the next waiters on the keys that w popped from or pushed to.
func (s *Set) wakeSuccessors(w *waiter) {
	for _, key := range w.keys {
		s.serveNext(key)
	}
	forEachPushedKey(w.Call, func(key []byte, _ int) { s.serveNext(key) })
}

// serveNext wakes the first waiter on key if the key has data.
func (s *Set) serveNext(key []byte) {
	q := s.keys[string(key)]
	if q == nil {
		return
	}
	i := slices.IndexFunc(q.waiters, func(w *waiter) bool { return w.state == waitBlocked })
	if i >= 0 && q.watches == 0 && s.hasDataFor(q.waiters[i]) {
		s.wake(q.waiters[i])
	}
	s.serveGroups(q)
}

// serveGroups wakes as many waiters of each consumer group as can be served, and touches the key's queues that have watches.
func (s *Set) serveGroups(q *waitQueue) {
	if q.watches > 0 {
		s.touch(q)
	}
	for _, g := range q.groups {
		if g.watches > 0 {
			s.touch(g)
			continue
		}
		left := -1
		for _, w := range g.waiters {
			if w.state != waitBlocked {
				continue
			}
			if left < 0 {
				left = min(s.groupSupply(w), maxWakeups)
			}
			if left == 0 {
				break
			}
			left--
			s.wake(w)
		}
	}
}

// serveClaims wakes the group reads for which pending entries have become idle. It runs on every tick.
func (s *Set) serveClaims() {
	if s.claiming == 0 {
		return
	}
	for _, w := range s.all { // in priority order, so that runs are reproducible
		for i, q := range w.queues {
			if w.reader.Claims && q.waiters[0] == w {
				s.serveGroups(s.keys[string(w.keys[i])])
			}
		}
	}
}

// serveChanged is serveGroups for the keys that have changed since a revision.
func (s *Set) serveChanged(since uint64) {
	var queues []*waitQueue
	var kept, cleared bool
	s.leader.State().View(func(st *store.Store) {
		kept = st.Feed.Changes(since, func(ch store.Change) bool {
			cleared = ch.Kind == store.ChangeClear
			if q := s.keys[string(ch.Key)]; q != nil && !slices.Contains(queues, q) {
				queues = append(queues, q)
			}
			return !cleared
		})
	})
	if !kept || cleared {
		s.serveAll()
		return
	}
	for _, q := range queues {
		s.serveGroups(q)
	}
}

// serveAll wakes every waiter that has data.
func (s *Set) serveAll() {
	for _, w := range s.all {
		if w.state == waitBlocked && s.hasDataFor(w) {
			s.wake(w)
		}
	}
}
