package txn

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// The transactions of a node queue for three things:
//
//   - Room that the node can only observe, such as the free memory of the replicas. A transaction may hold locks and a permit meanwhile,
//     because room comes from eviction and garbage collection, not from other waiters.
//   - A large commit takes memory on all replicas of its participants, so it needs a permit: a part of this node's share, or else the
//     cluster's turn (see capacity.Ledger.RequestTurn).
//   - A call may have to copy keys that do not fit into the memory budget. Refusing it would keep clients from deleting data on a full
//     node, where the budget is smallest. So one transaction at a time has the overdraft, which lets it exceed the budget.
//
// For the last two, a transaction waits without locks and without a workspace. It may keep the overdraft, but never a permit, so the
// waits form no cycle.

const (
	// capacityRetry is the interval at which the queue polls.
	capacityRetry = 10 * time.Millisecond
	// smallCommit is the memory that a commit may take without a permit.
	smallCommit = 256 << 10

	errNoTurn = "OOM timed out waiting for other large writes to several partitions: the command was not executed; " +
		"try again, write less data in one call, or give the keys a common {hash tag}"
)

// grant is what a transaction has from the queue. The zero value allows a small commit.
type grant struct {
	bytes     int64 // of the node's share
	turn      bool
	overdraft bool
}

// claim is a request for room, for the overdraft, or else for a permit that covers bytes.
type claim struct {
	// isDecided polls for room, and keeps its own deadline. It is called with the queue locked, so it must not block.
	isDecided func(now int64) bool
	overdraft bool
	bytes     int64
}

// memoryQueue grants claims, the oldest first. It is safe for concurrent use.
type memoryQueue struct {
	svc *Service

	mu                        sync.Mutex
	waiting                   []memoryWaiter
	turnTaken, overdraftTaken bool
	polling                   bool
}

type memoryWaiter struct {
	claim
	grant *grant
	until int64
	then  func(granted bool)
}

// tryExtend makes the permit in g cover bytes if that is possible without waiting, and reports whether it does.
func (q *memoryQueue) tryExtend(g *grant, bytes int64) bool {
	if g.turn || bytes <= max(g.bytes, smallCommit) {
		return true
	}
	if !q.svc.ledger.ReserveCommit(q.svc.rt.Clock.Monotonic(), bytes-g.bytes) {
		return false
	}
	g.bytes = bytes
	return true
}

// await calls then once the claim is decided. Any claim but one for room releases the permit in g, and waits for g to cover it for as
// long as a client waits for memory.
func (q *memoryQueue) await(g *grant, c claim, then func(granted bool)) {
	if c.isDecided == nil {
		q.releasePermit(g)
	}
	q.update(func() {
		q.waiting = append(q.waiting, memoryWaiter{c, g, q.svc.rt.Clock.Monotonic() + budget.MaxWait.Nanoseconds(), then})
	})
}

// release empties g.
func (q *memoryQueue) release(g *grant) {
	if g.overdraft {
		q.update(func() { g.overdraft, q.overdraftTaken = false, false })
	}
	q.releasePermit(g)
}

// releasePermit passes the turn on only after the commit record, which is one of the copies, has been deleted.
func (q *memoryQueue) releasePermit(g *grant) {
	switch s := q.svc; {
	case g.turn:
		s.flushRecordCleanups(func() {
			q.update(func() {
				q.turnTaken = false
				s.ledger.EndTurn() // the next waiter draws a ticket behind the other nodes
			})
		})
	case g.bytes > 0:
		q.update(func() { s.ledger.ReleaseCommit(g.bytes) })
	}
	g.bytes, g.turn = 0, false
}

// update calls change with the lock held, and then serves the waiters.
func (q *memoryQueue) update(change func()) {
	s := q.svc
	q.mu.Lock()
	defer q.mu.Unlock()
	wasIdle, wasPolling := !q.turnTaken && len(q.waiting) == 0, q.polling
	if change(); wasIdle && len(q.waiting) == 0 {
		return
	}
	now, isPoll, wantsTurn := s.rt.Clock.Monotonic(), wasPolling && !q.polling, false
	q.waiting = slices.DeleteFunc(q.waiting, func(w memoryWaiter) bool {
		granted := q.serve(w, now, isPoll)
		switch {
		case granted:
		case w.isDecided != nil:
			return false
		case now < w.until && !s.rt.IsStopping():
			wantsTurn = wantsTurn || !w.overdraft
			return false
		}
		s.rt.AfterFunc(0, func() { w.then(granted) })
		return true
	})
	if !wantsTurn && !q.turnTaken {
		s.ledger.EndTurn()
	}
	if len(q.waiting) > 0 && !q.polling {
		q.polling = true
		s.rt.AfterFunc(capacityRetry, func() { q.update(func() { q.polling = false }) })
	}
	s.announce(now)
}

// serve grants a claim if it can.
func (q *memoryQueue) serve(w memoryWaiter, now int64, isPoll bool) bool {
	switch {
	case w.isDecided != nil:
		return isPoll && w.isDecided(now)
	case w.overdraft:
		w.grant.overdraft, q.overdraftTaken = !q.overdraftTaken, true
		return w.grant.overdraft
	case q.tryExtend(w.grant, w.bytes):
		return true
	case !q.turnTaken && q.svc.ledger.RequestTurn(now):
		w.grant.turn, q.turnTaken = true, true
	}
	return w.grant.turn
}
