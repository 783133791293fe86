package txn

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// Commands such as MGET and DEL are transactions only on request; see command.Call.Atomic. Being one must not make them fail where
// running in each partition separately would succeed.

// contendedReads is the lane key of the reads that need locks. Locks are exclusive, so many readers of a hot key would time out if each
// took its own.
var contendedReads = []byte("\x00contended reads")

// isContendedRead reports whether the call is a read whose keys keep changing. A workspace reads them all at the same time, whereas a
// plan would read each at the time of its lock.
func (t *txn) isContendedRead() bool { return t.optimisticReads == maxOptimisticReads }

// isDelete reports whether the call is a DEL or UNLINK, which must succeed on a full node.
func (t *txn) isDelete() bool {
	return t.call.Atomic && t.call.Spec.IsWrite() && t.call.Spec.Flags&command.DenyOOM == 0
}

// isBulk reports whether the call has so many keys that it locks whole partitions; see twophase.MaxLockedKeys.
func (t *txn) isBulk() bool {
	return !t.answered && t.call.Atomic && t.plan != nil && t.plan.NeedsLocks
}

// reportingProgress wraps the callback of a step of a bulk or large call, so that the call counts as a long command.
func (t *txn) reportingProgress(then func(reply []byte)) func(reply []byte) {
	isBulk := t.isBulk()
	if !isBulk && !t.isLarge {
		return then
	}
	sentAt := t.svc.rt.Clock.Monotonic()
	return func(reply []byte) {
		if took := t.svc.since(sentAt); twophase.IsExecuted(reply) && (isBulk || took >= shortHold) {
			t.svc.stalls.Report(took)
		}
		then(reply)
	}
}

// joinsLane queues the call in a lane if its plan needs a workspace or would meet other transactions, and reports whether it did.
func (t *txn) joinsLane(plan *twophase.Plan) bool {
	if t.call.Atomic && !t.call.Spec.IsWrite() { // it need not wait behind writes, and only its first attempts count as a use of its keys
		return t.isContendedRead() && t.svc.join(t, true)
	}
	t.planSuffices = !plan.PrefersWorkspace()
	return t.svc.join(t, !t.planSuffices || t.lockInOrder || t.isContendedRead())
}

// creditRound gives a read the same time for its next round as for the one that has just ended, and returns the monotonic time.
func (t *txn) creditRound(startedAt int64) int64 {
	now := t.svc.rt.Clock.Monotonic()
	if t.call.Atomic {
		t.deadline.Extend(time.Duration(now - startedAt))
	}
	return now
}

// refuseCommit handles a write whose commit does not fit into the memory of the replicas.
func (t *txn) refuseCommit(message string) {
	if t.call.Atomic {
		t.runPerPartition()
		return
	}
	t.svc.budget.CountRefusal()
	t.refuse(message)
}

// runPerPartition gives up the atomicity of a call that has had no effect, because the nodes have no room for its commit.
func (t *txn) runPerPartition() {
	s := t.svc
	t.detach()
	t.call.Atomic = false
	s.router.Start(t.call, max(t.deadline.At(), s.rt.Clock.Monotonic()+s.rt.CallTimeout.Nanoseconds()))
}
