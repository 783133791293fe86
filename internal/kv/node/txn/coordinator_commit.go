package txn

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// lock is the first phase of the commit. It locks all participants in parallel, or in order after a conflict.
func (t *txn) lock() {
	plan, participants := t.plan, t.plan.Participants
	if plan.SkipsPrimaryLock() {
		participants = participants[:len(participants)-1]
	}
	if t.lockInOrder || len(participants) == 1 && !plan.NoWait {
		t.lockNext(participants, nil)
		return
	}
	// Lock requests must not be resent: a duplicate could arrive after the transaction has ended.
	lock := func(at *twophase.Participant) (*command.Spec, [][]byte) { return t.lockCommand(at, true) }
	t.fanOut(participants, t.deadline.At(), t.sendStep, lock, func(replies [][]byte) { t.onLockReplies(participants, replies) })
}

func (t *txn) lockCommand(at *twophase.Participant, noWait bool) (*command.Spec, [][]byte) {
	return t.plan.Lock(at, &command.Lock{
		ID: t.id, NoWait: noWait, AvoidsWaiters: t.call.AvoidsWaiters, Overdraws: t.overdraws, Coordinator: string(t.svc.rt.ID),
	})
}

// lockNext locks the participants in order, waiting for each. replies holds the replies so far.
func (t *txn) lockNext(participants []*twophase.Participant, replies [][]byte) {
	if len(replies) == len(participants) {
		t.execute()
		return
	}
	at := participants[len(replies)]
	spec, args := t.lockCommand(at, false)
	t.sendStep(at.Partition, spec, args, t.deadline.At(), func(reply []byte) {
		replies = append(replies, reply)
		if t.plan.HandleLockReply(at, reply) {
			t.lockNext(participants, replies)
		} else {
			t.abort(participants[:len(replies)], reply)
		}
	})
}

// onLockReplies handles the replies to lock requests that were sent in parallel.
func (t *txn) onLockReplies(participants []*twophase.Participant, replies [][]byte) {
	for i, at := range participants {
		if !t.plan.HandleLockReply(at, replies[i]) {
			t.abort(participants, replies[i])
			return
		}
	}
	t.execute()
}

// execute runs the commands once all required locks are held.
func (t *txn) execute() {
	if t.call.Spec.IsWrite() && !t.overdraws && t.plan.LacksMemory() {
		t.awaitOverdraft()
		return
	}
	if t.plan.HasCommonTime() && !t.plan.SetCommonTime() {
		t.abort(t.plan.Participants, []byte(twophase.ChangedReply))
		return
	}
	t.offloadIfLarge(func() { t.compute(t.commit) })
}

// commit applies the computed writes to the participants.
func (t *txn) commit(writers []*twophase.Participant) {
	switch {
	case t.plan.IsIncomplete():
		t.release(t.plan.Participants)
		t.retryIfIncomplete()
	case len(writers) == 0:
		t.succeed()
		t.release(t.plan.Participants)
	case len(writers) == 1 && !t.plan.SkipsPrimaryLock() && !t.plan.HasCommonTime(): // its primary can resolve an unknown outcome
		t.withCapacity(writers, func() { t.commitSingle(writers[0]) })
	default:
		t.withCapacity(writers, t.commitPrimary)
	}
}

// commitSingle commits a transaction that writes to only one partition. The others were only read.
func (t *txn) commitSingle(at *twophase.Participant) {
	spec, args := t.plan.Finish(at, t.id)
	t.sendStep(at.Partition, spec, args, t.deadline.At(), func(reply []byte) {
		switch {
		case t.plan.HandleFinishReply(at, reply):
			t.succeed()
			t.release(t.plan.Participants)
		case twophase.HasChanged(reply), isErrorKind(reply, command.ErrTxnsPaused): // the lock was lost, or the partition has split
			t.abort(t.plan.Participants, []byte("-"+command.ErrAborted))
		default:
			t.answer(reply)
			t.release(t.plan.Participants)
		}
	})
}

func (t *txn) commitPrimary() {
	primary := t.plan.Primary()
	spec, args := t.plan.Commit(t.id)
	t.sendStep(primary.Partition, spec, args, t.deadline.At(), func(reply []byte) {
		switch {
		case t.plan.HandleFinishReply(primary, reply):
			t.commitSecondaries()
		case isErrorKind(reply, command.UnknownResult):
			t.resolve(reply)
		default:
			t.abort(t.plan.Participants, reply)
		}
	})
}

// resolve asks the primary whether a commit with an unknown outcome took effect. If it did not, the primary records an
// abort, so that it never will.
func (t *txn) resolve(unknown []byte) {
	deadline := t.deadline.At()
	if t.isExpired() {
		t.answer(unknown)
		deadline = t.svc.cleanupDeadline()
	}
	primary := t.plan.Primary()
	spec, args := twophase.Resolve(t.id)
	t.svc.sendIdempotent(requester{}, primary.Partition, spec, args, deadline, func(reply []byte) {
		switch {
		case twophase.IsAborted(reply):
			t.abort(t.plan.Participants, []byte("-"+command.ErrAborted))
		case twophase.IsCommittedWithoutReply(reply):
			t.replyLost = t.plan.NeedsReply(primary)
			t.commitSecondaries()
		case t.plan.HandleFinishReply(primary, reply):
			t.commitSecondaries()
		default:
			t.answer(unknown)
		}
	})
}

// commitSecondaries applies a committed transaction to the remaining participants.
func (t *txn) commitSecondaries() {
	others, deadline := t.plan.Participants[:len(t.plan.Participants)-1], t.deadline.At()
	if t.isExpired() {
		deadline = t.svc.cleanupDeadline()
	}
	finish := func(at *twophase.Participant) (*command.Spec, [][]byte) { return t.plan.Finish(at, t.id) }
	t.fanOut(others, deadline, t.sendIdempotent, finish, func(replies [][]byte) {
		allDone := true
		for i, at := range others {
			switch {
			case t.plan.HandleFinishReply(at, replies[i]):
			case twophase.HasChanged(replies[i]): // another node has already applied it
				t.replyLost = t.replyLost || t.plan.NeedsReply(at)
			default:
				t.replyLost, allDone = t.replyLost || t.plan.NeedsReply(at), false
			}
		}
		if allDone {
			t.svc.recovery.queueCleanup(t.plan.Primary().Partition, twophase.DropRecord, t.id)
		}
		if t.replyLost {
			t.refuse(command.UnknownResult + " the command was executed, but a partition did not return its reply in time")
		} else {
			t.succeed()
		}
	})
}

// abort releases any locks on the participants after the failure reply why. Nothing has been written, and nothing will
// be under this transaction ID.
func (t *txn) abort(participants []*twophase.Participant, why []byte) {
	t.release(participants)
	switch {
	case t.answered:
	case twophase.HasChanged(why):
		r := command.Reply{Proto: t.call.Out.Proto}
		r.NullArray()
		t.answer(r.Buf)
	default:
		t.fail(why)
	}
}

// release unlocks the participants asynchronously.
func (t *txn) release(participants []*twophase.Participant) {
	for _, at := range participants {
		if t.plan.SkipsPrimaryLock() && at == t.plan.Primary() {
			continue
		}
		spec, args := t.plan.Release(at, t.id)
		t.svc.sendIdempotent(requester{}, at.Partition, spec, args, t.svc.cleanupDeadline(), func([]byte) {})
	}
}
