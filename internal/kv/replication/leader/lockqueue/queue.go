// Package lockqueue holds the writes that wait for keys locked by a cross-partition transaction. It ensures that only
// the lock holder gets entries for a locked key into the log:
//
//   - A write is parked if one of its keys is locked or wanted by an earlier parked write.
//     This keeps the writes to a key in order and prevents starvation.
//   - A pipelined write is parked if an earlier write from its source is, so a connection's writes stay in order.
//   - Nothing is proposed after an entry that may lock keys until it is applied and its locks are known.
//   - A transaction that may hold other locks waits only for younger ones, and not for parked writes (wait_die.go).
//   - An epoch takes the keys that are free, and lets parked writes go first only if they could starve (yield.go).
//   - A write that needs all keys holds back the later ones only while the locks that it waits for come and go (yield.go).
//   - All parked writes are retried after every transaction step, and after a lock that has not reached the log.
//
// The same queue holds the writes that wait for keys reserved for blocked clients (reserved.go), so that a pipeline keeps its order.
//
// Without locks, the cost is one check of the lock count per batch.
package lockqueue

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Queue is the lock queue of a partition. It is a replica.Hook.
type Queue struct {
	replica.BaseHook
	leader  *replica.Leader
	waiters Waiters

	writes       []*replica.Request          // parked, in order
	delayed      map[replica.Source]struct{} // sources of those that wait only for a reserved key
	keys         map[string]*replica.Request // keys of the others, or nil
	sources      map[replica.Source]struct{} // their sources
	since        int64                       // their earliest ParkedAt
	allKeys      bool                        // a parked write may touch any key, and holds back all later ones
	allKeysSince int64                       // when allKeys was set
	isStuck      bool                        // that has been in vain, and no transaction has made a step since
	isYielding   bool                        // the lock of an epoch is parked
	lockInFlight bool                        // an entry that may lock keys is not applied yet
}

// New returns the lock queue of a replica.
func New(l *replica.Leader) *Queue { return &Queue{leader: l, waiters: noWaiters{}} }

// Admit implements replica.Hook. It parks the writes that conflict with a lock.
func (q *Queue) Admit(batch []*replica.Request) []*replica.Request {
	if len(batch) == 0 {
		return batch
	}
	mayReserve := q.waiters.BeginBatch(batch)
	q.leader.State().View(func(st *store.Store) {
		if mayReserve || hasLocks(st) || slices.ContainsFunc(batch, isLock) {
			batch = q.parkConflicting(st, batch)
		}
	})
	return batch
}

// Dropped implements replica.Hook. The batch took no locks, so the writes that were parked behind it are retried.
func (q *Queue) Dropped(batch []*replica.Request) []*replica.Request {
	q.lockInFlight = false
	q.requeue()
	return batch
}

// Applied implements replica.Hook.
func (q *Queue) Applied(e replica.Applied) {
	if e.TxnProgressed && q.leader.IsLeading() {
		q.isStuck = false
		q.requeue()
	}
}

// Tick implements replica.Hook.
func (q *Queue) Tick(now int64) {
	q.leader.ExpireLockWaits(&q.writes, now)
	switch {
	case q.allKeys && q.leader.Now()-q.allKeysSince >= maxHoldBack.Milliseconds():
		q.isStuck = true
		q.requeue()
	case q.isYielding:
		q.requeue()
	case len(q.writes) > 0:
		q.settleLock()
	}
}

// Notify implements replica.Hook.
func (q *Queue) Notify(e replica.Event) {
	if e == replica.SteppedDown {
		q.lockInFlight = false
	}
	if e == replica.SteppedDown || e == replica.WritesDeferred {
		q.requeue()
	}
}

// LockInFlight implements replica.Locks.
func (q *Queue) LockInFlight() bool {
	q.settleLock()
	return q.lockInFlight
}

// settleLock notices that no lock is in flight any more. Applying it has requeued the parked writes, unless a later hook has rejected it.
func (q *Queue) settleLock() {
	if !q.lockInFlight || !q.leader.IsLogApplied() {
		return
	}
	if q.lockInFlight = false; len(q.writes) > 0 {
		q.requeue()
		q.leader.Wake()
	}
}

// Drain implements replica.Locks.
func (q *Queue) Drain(frozen bool) (ends []*replica.Request) {
	steps := q.leader.TakeQueued(func(req *replica.Request) bool {
		if releasesLocks(req) {
			return !frozen // otherwise it held no lock
		}
		return req.Call.Spec.Step != command.NoStep
	})
	for _, req := range steps {
		if releasesLocks(req) {
			ends = append(ends, req)
		} else {
			q.leader.Fail(req, command.ErrTxnsPaused)
		}
	}
	return ends
}

// ExtendDeadlines implements replica.Locks.
func (q *Queue) ExtendDeadlines(by int64) { replica.ExtendDeadlines(q.writes, by) }

// Release implements replica.Locks. The writes behind a matching one may no longer have to wait, so all are checked again.
func (q *Queue) Release(match func(*replica.Request) bool) {
	if slices.ContainsFunc(q.writes, match) {
		q.requeue()
	}
}

// Blocks reports whether a lock, or a write that waits for one, prevents req from running now. after, unless it is nil, is the write
// that req would follow in its batch.
func (q *Queue) Blocks(req, after *replica.Request) (blocks bool) {
	q.leader.State().View(func(st *store.Store) {
		if after != nil && commitsAndUnlocks(st, after.Call) {
			blocks = req.Call.Spec.AnyKey(req.Call.Args, func(key []byte) bool { return staysLocked(st, key, after.Call) })
			return
		}
		blocks = (hasLocks(st) || q.hasLockWaits() || q.lockInFlight) && q.conflictsWithLock(st, req, nil)
	})
	return blocks
}

// commitsAndUnlocks reports whether c executes a transaction's commands under the locks that it then releases.
func commitsAndUnlocks(st *store.Store, c *command.Call) bool {
	if c.Spec.Step != command.StepCommit && c.Spec.Step != command.StepFinish {
		return false
	}
	return c.StepHasCommands() && command.HoldsLock(st, c.StepID(), c.StepKeys()[0])
}

func staysLocked(st *store.Store, key []byte, step *command.Call) bool {
	if command.HoldsLock(st, step.StepID(), key) {
		return !slices.ContainsFunc(step.StepKeys(), func(unlocked []byte) bool { return bytes.Equal(unlocked, key) })
	}
	return command.IsLocked(st, key, nil)
}

// hasLockWaits reports whether a write is parked because of a lock.
func (q *Queue) hasLockWaits() bool { return len(q.writes) > 0 && q.keys != nil }

// parkConflicting parks the writes that conflict with a lock and returns the rest, reusing batch.
func (q *Queue) parkConflicting(st *store.Store, batch []*replica.Request) []*replica.Request {
	passed := batch[:0]
	var pendingLocks map[string]*replica.Request // keys that this batch locks
	locksAll := false                            // this batch locks all keys
	for i, req := range batch {
		switch q.decide(st, req, pendingLocks, locksAll) {
		case proceed:
			if q.delay(req) {
				continue
			}
			passed = append(passed, req)
			if isLock(req) {
				if q.lockInFlight = true; slices.ContainsFunc(batch[i+1:], mayConflict) {
					pendingLocks = withKeys(pendingLocks, req)
				}
				locksAll = command.LocksPartition(req.Call.Spec, req.Call.Args)
			}
		case fail:
			q.leader.Fail(req, command.ErrLocked)
		case wait:
			q.park(st, req)
		}
	}
	clear(batch[len(passed):])
	return passed
}

// verdict is what happens to a write.
type verdict uint8

const (
	proceed verdict = iota
	wait
	fail
)

func (q *Queue) decide(st *store.Store, req *replica.Request, pendingLocks map[string]*replica.Request, locksAll bool) verdict {
	if req.Call.Spec.LocksFreeKeys && req.Call.FailsOnConflict() {
		return q.yieldOrProceed(st, req)
	}
	if isLock(req) {
		if lock, _ := command.RequestedLock(req.Call.Args); lock.WaitDie && locksAll {
			return fail
		} else if lock.WaitDie {
			return q.waitOrDie(st, req, &lock, pendingLocks)
		} else if lock.AvoidsWaiters && req.Call.Spec.AnyKey(req.Call.Args, q.waiters.IsAwaited) {
			return fail
		}
	}
	switch {
	case !locksAll && !q.conflictsWithLock(st, req, pendingLocks):
		return proceed
	case req.Call.FailsOnConflict():
		return fail
	}
	return wait
}

// conflictsWithLock reports whether a write must wait. pendingLocks are the keys locked earlier in the same batch.
func (q *Queue) conflictsWithLock(st *store.Store, req *replica.Request, pendingLocks map[string]*replica.Request) bool {
	call := req.Call
	if !mayConflict(req) {
		return false
	}
	var own []byte
	if call.Spec.Step != command.NoStep {
		own = call.StepID()
	} else if _, behind := q.sources[req.Source()]; behind && call.Ordered {
		return true
	}
	if touchesAnyKey(call) {
		return hasLocks(st) || len(pendingLocks) > 0 || q.hasLockWaits()
	}
	return call.Spec.AnyKey(call.Args, func(key []byte) bool {
		_, waits := q.keys[string(key)]
		_, pending := pendingLocks[string(key)]
		return waits || pending || q.allKeys || command.IsLocked(st, key, own)
	})
}

func (q *Queue) park(st *store.Store, req *replica.Request) {
	if req.ParkedAt == 0 {
		req.ParkedAt = q.leader.Now()
	}
	if !q.hasLockWaits() || req.ParkedAt < q.since {
		q.since = req.ParkedAt
	}
	q.writes, q.keys = append(q.writes, req), withKeys(q.keys, req)
	// A lock on the partition may be held for long, and leave most keys free. The write is the first to be retried when it ends.
	if !q.allKeys && !q.isStuck && touchesAnyKey(req.Call) && !command.IsPartitionLocked(st) {
		q.allKeys, q.allKeysSince = true, q.leader.Now()
	}
	if req.Call.Spec.Step == command.NoStep {
		if q.sources == nil {
			q.sources = map[replica.Source]struct{}{}
		}
		q.sources[req.Source()] = struct{}{}
	}
}

// requeue moves the parked writes to the front of the replica's queue.
func (q *Queue) requeue() {
	if len(q.writes) > 0 {
		q.leader.Requeue(q.writes)
	}
	q.writes, q.delayed, q.keys, q.sources, q.allKeys, q.isYielding = nil, nil, nil, nil, false, false
}

func hasLocks(st *store.Store) bool { return st.MetadataCount(store.Transactions) > 0 }

// mayConflict reports whether a write could meet a lock. The other steps hold their locks, or need none.
func mayConflict(req *replica.Request) bool {
	step := req.Call.Spec.Step
	return step == command.NoStep || step == command.StepLock || step == command.StepDecide
}

func isLock(req *replica.Request) bool { return req.Call.Spec.Step == command.StepLock }

func releasesLocks(req *replica.Request) bool {
	return req.Call.Spec.Step == command.StepFinish || req.Call.Spec.Step == command.StepResolve
}

func withKeys(keys map[string]*replica.Request, req *replica.Request) map[string]*replica.Request {
	if keys == nil {
		keys = map[string]*replica.Request{}
	}
	req.Call.Spec.AnyKey(req.Call.Args, func(key []byte) bool {
		keys[string(key)] = req
		return false
	})
	return keys
}

// touchesAnyKey reports whether a write may access any key of the partition, and so conflicts with every lock.
func touchesAnyKey(c *command.Call) bool {
	return command.LocksPartition(c.Spec, c.Args) || c.Spec.UsesUndeclaredKeys(c.Args)
}
