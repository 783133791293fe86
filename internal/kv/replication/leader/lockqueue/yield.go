package lockqueue

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxYield is how long an epoch waits for parked writes. They may in turn wait for a transaction that needs its keys in another partition.
const maxYield = 100 * time.Millisecond

// maxHoldBack is how long a write that needs all keys holds back the others without a step of any transaction. The locks may be waiting
// for a partition that is lost.
const maxHoldBack = 300 * time.Millisecond

// yieldOrProceed decides on the lock request of an epoch that does not wait for locks. Epochs overlap, so a partition is never without
// locks unless they pause. A write that needs all keys would starve, and so could one that needs many.
func (q *Queue) yieldOrProceed(st *store.Store, req *replica.Request) verdict {
	if meetsPartitionLock(st, req.Call) {
		return fail
	}
	if !q.hasLockWaits() {
		return proceed
	}
	now := q.leader.Now()
	isWanted := func(key []byte) bool { return q.keys[string(key)] != nil && !command.IsLocked(st, key, nil) }
	switch {
	case req.ParkedAt != 0 && (now < req.ParkedAt || now-req.ParkedAt >= maxYield.Milliseconds()):
		return proceed
	case q.allKeys, now-q.since >= maxOvertaken.Milliseconds() && req.Call.Spec.AnyKey(req.Call.Args, isWanted):
		q.isYielding = true
		return wait
	}
	return proceed
}

// meetsPartitionLock reports whether a lock on the whole partition may cover one of the call's keys. Its holder's commit may be in the log
// already, and change the layout. An epoch behind that would find its keys free, under names that no longer apply.
func meetsPartitionLock(st *store.Store, c *command.Call) bool {
	return command.IsPartitionLocked(st) && c.Spec.AnyKey(c.Args, func(key []byte) bool { return command.IsLocked(st, key, nil) })
}
