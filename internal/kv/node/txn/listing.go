package txn

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
)

// KEYS and DBSIZE read each partition at a different instant. Their reply is a snapshot if no matching key is created or deleted meanwhile,
// which the partitions confirm afterwards. Otherwise the call runs again while database 0 is locked in all partitions.

const (
	// After it has held the locks, a node leaves them alone for listingRestFactor times as long, up to maxListingRest. Clients that list
	// keys in a loop thus cannot stall the others.
	listingRestFactor = 9
	maxListingRest    = time.Second
)

// list carries out strategy.Listing.
func (t *txn) list(task *task) {
	t.task = task
	router := t.svc.router.Keys()
	pattern, _ := t.call.Spec.KeyPattern(t.call.Args)
	partitions := router.AllPartitions()
	tokens := make([][]byte, len(partitions))
	// renewTokens returns the first result that is not OK, if there is one.
	renewTokens := func() twophase.Result {
		requests := make([]twophase.Request, len(partitions))
		for i, p := range partitions {
			requests[i] = twophase.KeySet(router, p, pattern, tokens[i])
		}
		for i, r := range t.step(requests...) {
			if tokens[i], _ = command.Text(r.Reply); r.Status != twophase.OK {
				return r
			}
		}
		return twophase.Result{Status: twophase.OK}
	}
	r := renewTokens()
	if r.Status == twophase.OK {
		listed := twophase.Decode(listEach(task, t)[0].Reply)
		if !listed.HasFailed() {
			r = renewTokens()
		}
		if r.Status == twophase.OK {
			t.answer(listed.Reply)
			return
		}
	}
	if r.Status == twophase.Changed || r.Status == twophase.Paused { // the reply may not be a snapshot
		t.svc.listWithLocks(t, task)
	} else {
		t.answer(r.Reply)
	}
}

// listEach runs calls in each partition separately, which ignores locks. The time does not count towards their deadlines.
func listEach(task *task, txns ...*txn) []workspace.Outcome {
	outcomes, startedAt := make([]workspace.Outcome, len(txns)), task.rt.Clock.Monotonic()
	var left atomic.Int32
	left.Store(int32(len(txns)))
	task.await(func(done func()) {
		for i, t := range txns {
			t.call.Allowance().Restart()
			part := t.call.NewPart(t.call.Args)
			part.Client, part.OnRoute = t.call.Client, t.call.OnRoute
			part.OnComplete = func(*command.Call) {
				t.creditRound(startedAt)
				if outcomes[i].Reply = part.Out.Buf; left.Add(-1) == 0 {
					done()
				}
			}
			t.svc.router.Start(part, t.due.At())
		}
	})
	return outcomes
}

// listWithLocks queues a listing. Unless another task serves the queue, this one does so until it is empty.
func (s *Service) listWithLocks(t *txn, task *task) {
	s.stats.Calls.Add(1)
	t.call.Allowance().Restart()
	l := &s.listings
	t.due.Join(&l.credit)
	if !s.lanes.enqueue(l, &member{Call: workspace.Call{Call: t.call}, txn: t}) {
		return
	}
	for !s.lanes.stopIfEmpty(l) {
		g, startedAt := newGroup(s, l, task), s.rt.Clock.Monotonic()
		g.run(g.attemptListing)
		rest := min(listingRestFactor*s.since(startedAt), maxListingRest)
		task.sleep(rest)
		l.credit.Add(rest)
	}
}

// canLockPromptly reports whether all partitions respond, and none is receiving a large value. If not, the group starts over or is
// answered: while it waited for that partition, it would keep the others locked.
func (g *commitGroup) canLockPromptly() bool {
	var requests []twophase.Request
	for _, p := range g.router.AllPartitions() {
		requests = append(requests, twophase.KeySet(g.router, p, nil, nil))
	}
	for _, r := range g.query(requests...) {
		if r.HasFailed() || twophase.IsStaging(r.Reply) {
			g.fail(r)
			return false
		}
	}
	return true
}

func (g *commitGroup) attemptListing() {
	g.locks.RestrictTo(command.DatabaseSet(0).With(0))
	if !g.canLockPromptly() || !g.lockPartitions(g.router.AllPartitions()) {
		return
	}
	txns := make([]*txn, len(g.members))
	for i, m := range g.members {
		txns[i] = m.txn
	}
	g.commitResult(&workspace.Result{Outcomes: listEach(g.task, txns...)})
}
