package txn

import (
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// A large commit takes memory on all replicas of its participants, so it needs a permit: a part of this node's share, or else the
// cluster's turn (see capacity.Ledger.RequestTurn). A transaction waits for its permit without locks and without a workspace. It may
// wait while it has the overdraft, so it gives up its permit before it waits for that.

const (
	// smallCommit is the memory that a commit may take without a permit.
	smallCommit = 256 << 10

	errNoTurn = "OOM timed out waiting for other large writes to several partitions: the command was not executed; " +
		"try again, write less data in one call, or give the keys a common {hash tag}"
)

// permit is the memory that one transaction may use on the replicas. The zero value allows a small commit.
type permit struct {
	bytes int64 // of the node's share
	turn  bool
}

// commitQueue hands out permits. It is safe for concurrent use.
type commitQueue struct {
	svc *Service

	mu        sync.Mutex
	waiting   []commitWaiter // oldest first
	turnTaken bool
	polling   bool
}

type commitWaiter struct {
	permit       *permit
	bytes, until int64
	then         func(granted bool)
}

// tryExtend makes p cover bytes if that is possible without waiting, and reports whether it does.
func (q *commitQueue) tryExtend(p *permit, bytes int64) bool {
	if p.turn || bytes <= max(p.bytes, smallCommit) {
		return true
	}
	if !q.svc.ledger.ReserveCommit(q.svc.rt.Clock.Monotonic(), bytes-p.bytes) {
		return false
	}
	p.bytes = bytes
	return true
}

// await releases p, and calls then once it covers bytes, or when it has waited as long as a client waits for memory.
func (q *commitQueue) await(p *permit, bytes int64, then func(granted bool)) {
	q.release(p)
	q.update(func() {
		q.waiting = append(q.waiting, commitWaiter{p, bytes, q.svc.rt.Clock.Monotonic() + budget.MaxWait.Nanoseconds(), then})
	})
}

// release empties p. The turn passes on only after the commit record, which is one of the copies, has been deleted.
func (q *commitQueue) release(p *permit) {
	switch s := q.svc; {
	case p.turn:
		s.flushRecordCleanups(s.rt.Clock.Monotonic(), func() {
			q.update(func() {
				q.turnTaken = false
				s.ledger.EndTurn() // the next waiter draws a ticket behind the other nodes
			})
		})
	case p.bytes > 0:
		q.update(func() { s.ledger.ReleaseCommit(p.bytes) })
	}
	*p = permit{}
}

// update calls change with the lock held, and then serves the waiters.
func (q *commitQueue) update(change func()) {
	s := q.svc
	q.mu.Lock()
	defer q.mu.Unlock()
	hadTicket := q.turnTaken || len(q.waiting) > 0
	if change(); !hadTicket && len(q.waiting) == 0 {
		return
	}
	now := s.rt.Clock.Monotonic()
	q.waiting = slices.DeleteFunc(q.waiting, func(w commitWaiter) bool {
		granted := q.tryExtend(w.permit, w.bytes)
		if !granted && !q.turnTaken && s.ledger.RequestTurn(now) {
			granted, w.permit.turn, q.turnTaken = true, true, true
		}
		ends := granted || now >= w.until || s.rt.IsStopping()
		if ends {
			s.rt.AfterFunc(0, func() { w.then(granted) })
		}
		return ends
	})
	switch {
	case len(q.waiting) == 0 && !q.turnTaken:
		s.ledger.EndTurn()
	case len(q.waiting) > 0 && !q.polling:
		q.polling = true
		s.rt.AfterFunc(capacityRetry, func() { q.update(func() { q.polling = false }) })
	}
	s.announce(now)
}

// checkCommit decides whether a commit that adds data is too large for a replica, even on its own.
func (s *Service) checkCommit(partitions []uint32, bytes int64, delay *capacity.Delay, deadline int64) capacity.Verdict {
	if bytes <= growthWhenFull {
		return capacity.Verdict{}
	}
	now := s.rt.Clock.Monotonic()
	delay.Begin(now, s.rt.Time.WallMillis(), deadline)
	return s.ledger.CheckCommit(now, partitions, bytes, delay.Urgency(now))
}
