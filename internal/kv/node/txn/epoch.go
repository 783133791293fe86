package txn

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// epoch is a transaction that a sequencer runs for the calls of many nodes.
type epoch struct {
	driver
	epochKind
	submissions       []*submission
	bytes             int
	stalledPartitions []uint32 // when it was formed
	isLocking         bool     // guarded by sequencer.mu
	stepBeganAt       atomic.Int64
	pace              *pace // of its sequencer

	steps     *twophase.Epoch
	layout    ring.LayoutChange
	account   command.Account // for the replies
	charged   command.Call    // has the allowance for them
	isUnknown bool            // the outcome of the commit

	mu      sync.Mutex
	awaited []uint32 // the partitions that have not voted yet
}

func (e *epoch) run(t *task) {
	s := e.svc
	e.task, e.layout = t, s.router.Layout()
	e.account.Init(s.budget, budget.Forwarded)
	e.charged.Charge(&e.account, false)
	e.steps = twophase.NewEpoch(command.Lock{ID: s.newID(), Primary: e.primary, NoWait: !e.waits(), Coordinator: digestOf(s.rt.ID)})
	e.locks = &e.steps.Locks
	keys := s.router.Keys()
	for _, sub := range e.submissions {
		e.steps.Add(recordID(sub.id), sub.calls, func(c *twophase.SharedCall) []byte { return e.refusal(keys, c) })
		s.stats.EpochCalls.Add(uint64(len(sub.calls)))
	}
	s.stats.Epochs.Add(1)

	isKnown := e.lock()
	s.sequencer.endLocking(e)
	if !isKnown {
		e.steps.Abort(twophase.Result{Status: twophase.Interrupted})
	} else if e.steps.Decide(func(n int) bool { return e.submissions[n].isWithdrawn }) {
		e.commitCalls()
	}
	e.release()
	s.sequencer.end(e)
	e.afterServed(e.reply)
}

// refusal returns the error reply for a call that would make a participant reject or delay the whole epoch, or nil.
func (e *epoch) refusal(keys *routing.Router, c *twophase.SharedCall) []byte {
	var r command.Reply
	isMisrouted := func(s twophase.Share) bool {
		return slices.ContainsFunc(s.Keys, func(key []byte) bool { return keys.Partition(keys.Slot(key)) != s.Partition })
	}
	switch {
	case c.LayoutChanges != e.layout.Count:
		r.LayoutError(e.layout)
	case slices.ContainsFunc(c.Shares, isMisrouted), !e.avoidsStalls(*c):
		r.Error(command.ErrTxnsPaused)
	}
	return r.Buf
}

func (e *epoch) avoidsStalls(c twophase.SharedCall) bool {
	return !slices.ContainsFunc(c.Shares, func(s twophase.Share) bool { return slices.Contains(e.stalledPartitions, s.Partition) })
}

// lock collects the votes, and reports whether they are all known. One that waits does so in partition order, so it cannot deadlock.
func (e *epoch) lock() (isKnown bool) {
	requests := e.steps.Lock()
	atOnce := max(1, len(requests))
	if e.waits() {
		atOnce = 1
	}
	isKnown = true
	for some := range slices.Chunk(requests, atOnce) {
		for i, r := range e.step(some...) {
			isKnown = e.steps.SetVotes(some[i].Partition, r) && isKnown
		}
		if !isKnown {
			return false
		}
	}
	return true
}

func (e *epoch) commitCalls() {
	commit, finishes := e.steps.Commit()
	decision, finished := e.commit(commit, finishes)
	if decision.Status != twophase.OK {
		e.steps.Abort(decision)
		return
	}
	e.steps.SetReplies(commit.Partition, decision)
	for i, r := range finished {
		if obsolete := e.steps.SetReplies(finishes[i].Partition, r); obsolete != nil {
			e.svc.recovery.queueCleanup(finishes[i].Partition, twophase.DropRecord, obsolete)
		}
	}
}

func (e *epoch) reply() {
	for i, s := range e.submissions {
		switch {
		case s.isWithdrawn:
		case e.isUnknown:
			s.reply(nil)
		default:
			s.reply(e.steps.Receipt(i))
		}
	}
	e.account.Close()
}

func (e *epoch) isStalled(now int64) bool {
	return now-e.stepBeganAt.Load() > e.pace.stalledAfter().Nanoseconds()
}

// unanswered returns the partitions that the current step waits for.
func (e *epoch) unanswered() []uint32 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.awaited)
}

func (e *epoch) requester() *requester {
	return &requester{allowance: e.charged.Allowance(), layoutChanges: e.layout.Count}
}

func (e *epoch) round(from *requester, deadline int64, requests ...twophase.Request) []twophase.Result {
	began := e.svc.rt.Clock.Monotonic()
	e.stepBeganAt.Store(began)
	e.mu.Lock()
	for _, r := range requests {
		e.awaited = append(e.awaited, r.Partition)
	}
	e.mu.Unlock()
	from.onResult = func(r twophase.Request, _ twophase.Result) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.awaited = slices.DeleteFunc(e.awaited, func(p uint32) bool { return p == r.Partition })
	}
	results := e.exchange(from, deadline, requests...)
	if len(results) > 0 && !e.waits() && !slices.ContainsFunc(results, twophase.Result.HasFailed) {
		e.pace.observe(e.svc.since(began))
	}
	return results
}

// deadline gives a step half the time that the youngest call has left. If a partition does not answer, the calls that do not use it can
// then still succeed.
func (e *epoch) deadline() int64 {
	now := e.svc.rt.Clock.Monotonic()
	latest := now
	for _, s := range e.submissions {
		latest = max(latest, s.latest.At())
	}
	return now + (latest-now)/2
}

func (e *epoch) latestDeadline() int64 { return e.deadline() }

// reject is called only if the outcome of the commit is unknown. The nodes then ask the primary themselves.
func (e *epoch) reject(twophase.Result) { e.isUnknown = true }
