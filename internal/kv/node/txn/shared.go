package txn

import (
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

const (
	// maxSharedBytes is the size above which a call gains little from an epoch, and needs a permit for its commit.
	maxSharedBytes = smallCommit / capacity.CommitCopies
	// maxConflicts is the number of epochs that other transactions may keep a call out of before it waits for them.
	maxConflicts = 2
)

// canShare reports whether the current plan can run in an epoch, where a call has no revisions, timeout or options of its own.
func (t *txn) canShare() bool {
	c := t.call
	return t.plan.Divides && c.Observer == nil && c.Deadline.IsZero() && (t.facts.Writes || !c.NoTouch) &&
		batch.CommandSize(c.Args) <= maxSharedBytes && c.Layout.Changes == t.svc.router.Layout().Count && c.Spec.CountScripts(c.Args) == 0
}

// share carries out strategy.Epoch. It hands the call to the node's outbox, and waits for its outcome.
func (t *txn) share() (again bool) {
	s, plan := t.svc, t.plan
	for _, at := range plan.Participants {
		if !s.router.IsAvailable(at.Partition) { // it would hold up the other calls of its epoch
			return t.awaitLeader(at.Partition)
		}
	}
	if v := t.reserveGrowth(t.demands(plan.Participants), &t.delay); v.Outcome != capacity.Admit {
		return t.abort(s.resultOf(v))
	}
	c := &sharedCall{call: t.call, due: t.due, locking: t.locking()}
	c.SharedCall, c.encoded = plan.Share(t.call.Layout.Changes)
	t.task.await(func(done func()) {
		c.done = done
		s.outbox.add(c)
	})
	if c.outcome.Status != twophase.OK {
		return t.leaveEpoch(c.outcome.Result)
	}
	s.stalls.Succeeded(plan.Participants[0].Partition, t.due.At())
	plan.SetShared(c.outcome.Replies)
	if !t.facts.Writes {
		plan.PlanWrites()
	}
	t.call.Allowance().Force(len(plan.Reply().Buf))
	t.succeed()
	return false
}

func (t *txn) locking() locking {
	switch {
	case t.conflicts < maxConflicts:
		return takeFree
	case t.call.NeedsCapacity():
		return waitAndGrow
	}
	return waitWithoutGrowth
}

// awaitLeader ends an attempt, once a partition has a leader or the time is up.
func (t *txn) awaitLeader(partition uint32) (again bool) {
	r := t.step(twophase.Ping(partition))[0]
	if r.Status == twophase.OK {
		r.Status = twophase.Interrupted
	}
	return t.abort(r)
}

// leaveEpoch ends an attempt whose call has not been executed, or has an unknown outcome.
func (t *txn) leaveEpoch(r twophase.Result) (again bool) {
	switch {
	case r.Status == twophase.Unknown && t.facts.Writes:
		t.refuse(command.UnknownResult + " a partition did not confirm in time: the command may or may not have been executed")
		return false
	case r.Status == twophase.Locked:
		if t.conflicts++; t.conflicts == maxConflicts && t.facts.Pipeline { // its earlier calls need not wait
			t.learn(strategy.Unshared | strategy.Conflict)
		}
		t.svc.countRetry(RetryLocked)
		return true
	case r.Status == twophase.Large, !t.facts.Writes && r.IsFinal() && !command.IsLayoutError(r.Reply): // an epoch counts as a write
		t.learn(strategy.Unshared)
		return true
	case r.Status == twophase.Contended, r.Status == twophase.Unavailable: // the epoch has had less time than the call
		r.Status = twophase.Interrupted
	}
	return t.abort(r)
}
