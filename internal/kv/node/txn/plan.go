package txn

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

// The methods in this file that return again report whether the call needs another attempt.

// analyze builds the plan of an attempt, and adds what that shows to the facts. If ok is false, the attempt has ended.
func (t *txn) analyze() (again, ok bool) {
	s, c, f := t.svc, t.call, &t.facts
	c.Allowance().Restart()
	c.Allowance().WillCopy()
	t.plan = twophase.NewPlan(s.router.Keys(), c, command.Lock{
		ID: s.newID(), AvoidsWaiters: t.avoidsWaiters, Overdraws: t.held.overdraft, Coordinator: string(s.rt.ID),
	})
	switch {
	case t.plan == nil:
		t.refuse(command.ErrMalformedTxn)
		return false, false
	case t.plan.Combines:
	default:
		if refusal := s.fullTransaction(c); refusal != "" {
			c.Args, c.Admitted = c.Spec.ArgsWhenFull(c.Args, refusal), true
			return true, false
		}
	}
	// A call that has waited for memory would lose it in a lane.
	f.Analyzed, f.Shape, f.LaneIsBusy = true, t.plan.Shape, t.held.grant == grant{} && s.lanes.has(c)
	f.CanShare = t.canShare()
	return false, true
}

// runPlan locks the participants and commits.
func (t *txn) runPlan() (again bool) {
	if again, ok := t.obtainPermit(); !ok {
		return again
	}
	plan := t.plan
	if !t.facts.Pipeline { // the commands of a pipeline need no common time
		plan.UseCommonTime()
	}
	if r, ok := t.lock(); !ok {
		return t.abort(r)
	}
	if t.facts.Writes && !t.held.overdraft && plan.LacksMemory() {
		return t.awaitOverdraft()
	}
	if !plan.SetCommonTime() {
		return t.abort(twophase.Result{Status: twophase.Changed})
	}
	t.offloadIfLarge()
	writers := plan.PlanWrites()
	if v := t.reserveGrowth(t.demands(writers), &t.delay); v.Outcome != capacity.Admit {
		return t.abort(t.svc.resultOf(v))
	}
	switch {
	case t.call.MustNotCommit():
		return t.abort(twophase.Refusal(command.ErrAbandoned))
	case len(writers) == 0:
		t.succeed()
		t.release()
		return false
	case !plan.NeedsCommitRecord(writers):
		return t.finishOnly(writers[0])
	}
	return t.commitPlan()
}

// lock locks the participants, or returns the result of one that has refused. It waits for other transactions only while it locks in
// partition order, so that none can wait for it in turn. A single lock is in order too.
func (t *txn) lock() (refusal twophase.Result, ok bool) {
	participants := t.plan.ToLock()
	inOrder := t.strategy == strategy.OrderedPlan || t.strategy == strategy.WaitingPlan && len(participants) == 1
	atOnce := max(1, len(participants))
	if t.locks = &t.plan.Locks; inOrder {
		atOnce = 1
	}
	for some := range slices.Chunk(participants, atOnce) {
		requests := make([]twophase.Request, len(some))
		for i, at := range some {
			requests[i] = t.plan.Lock(at, !inOrder)
		}
		for i, r := range t.step(requests...) {
			if !t.plan.SetReads(some[i], r) {
				return r, false
			}
		}
	}
	return refusal, true
}

func (t *txn) commitPlan() (again bool) {
	decision, finished := t.commit(t.plan.Commit(t.strategy == strategy.Plan))
	if decision.Status != twophase.OK {
		return t.abort(decision)
	}
	hasReplies := true
	for i, r := range append(finished, decision) { // the primary is the last participant
		hasReplies = t.plan.SetWrites(t.plan.Participants[i], r) && hasReplies
	}
	if hasReplies {
		t.succeed()
	} else {
		t.refuse(command.UnknownResult + " the command was executed, but a partition did not return its reply in time")
	}
	return false
}

// finishOnly commits a transaction that writes to one partition. The others were only read.
func (t *txn) finishOnly(at *twophase.Participant) (again bool) {
	switch r := t.step(t.plan.Finish(at))[0]; {
	case r.Status == twophase.Changed, r.Status == twophase.Paused: // the lock was lost, or the partition has split
		return t.abort(twophase.Result{Status: twophase.Aborted})
	case r.Status == twophase.OK && t.plan.SetWrites(at, r):
		t.succeed()
	default:
		t.reject(r)
	}
	t.release()
	return false
}

// succeed replies with the plan's result.
func (t *txn) succeed() {
	reply := t.plan.Reply()
	t.denials.Merge(reply.Denials)
	t.afterServed(func() {
		t.complete(workspace.Outcome{Reply: reply.Buf, Denials: t.denials})
	})
}

// abort ends an attempt that has had no effect, because of a step's result. The protocol's own errors never reach the client.
func (t *txn) abort(r twophase.Result) (again bool) {
	if t.release(); t.answered {
		return false
	}
	switch r.Status {
	case twophase.Changed:
		t.answerChanged()
	case twophase.Locked:
		t.svc.countRetry(RetryLocked)
		t.learn(strategy.Conflict)
		return true
	case twophase.Interrupted, twophase.Paused, twophase.Aborted, twophase.Unknown:
		if !t.call.Client.IsDisconnected() && t.svc.canRetry(t.due.At()) {
			t.backOff()
			return true
		}
		t.refuse(command.ErrLockTimeout)
	default:
		t.reject(r)
	}
	return false
}
