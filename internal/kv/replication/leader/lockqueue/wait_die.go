package lockqueue

import (
	"bytes"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxOvertaken is how long a parked write lets new transactions overtake it.
const maxOvertaken = 100 * time.Millisecond

// waitOrDie decides on the lock request of a transaction that may hold other locks, and so must not join a cycle of waiting
// transactions. It waits only for holders that command.Lock.MayWaitFor allows. It never waits for a parked write, which may in turn
// wait for any transaction: it overtakes the write, or fails if the write would starve.
func (q *Queue) waitOrDie(st *store.Store, req *replica.Request, lock *command.Lock, pendingLocks map[string]*replica.Request) verdict {
	keys := req.Call.StepKeys()
	// A transaction that already has locks here delays the parked writes anyway.
	yields := q.hasLockWaits() && int64(lock.Age/1000) > q.since+maxOvertaken.Milliseconds() &&
		len(keys) > 0 && !command.HoldsLock(st, lock.ID, keys[0])
	v := proceed
	for _, key := range keys {
		if yields && (q.allKeys || q.keys[string(key)] != nil) {
			return fail
		}
		holder, locked := command.LockOn(st, key)
		if earlier := pendingLocks[string(key)]; earlier != nil {
			holder, locked = command.RequestedLock(earlier.Call.Args)
		}
		switch {
		case !locked || bytes.Equal(holder.ID, lock.ID):
		case lock.MayWaitFor(&holder):
			v = wait
		default:
			return fail
		}
	}
	return v
}
