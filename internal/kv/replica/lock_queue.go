package replica

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// lockQueue holds requests that wait for keys locked by a cross-partition transaction. It ensures that only the lock
// holder gets entries for a locked key into the log:
//
//   - A write is parked if one of its keys is locked or wanted by an earlier parked write.
//     This keeps the writes to a key in order and prevents starvation.
//   - A pipelined write is parked if an earlier write from its source is, so a connection's writes stay in order.
//   - Nothing is proposed after an entry that may lock keys until it is applied and its locks are known.
//   - All parked requests are retried after every transaction step.
//
// Without locks, the cost is one check of the lock count per batch.
type lockQueue struct {
	writes        []*Request
	reads         []*Request
	keys          map[string]struct{} // keys of the parked writes
	sources       map[source]struct{} // sources of the parked writes
	allKeys       bool                // a parked write may touch any key
	lockInFlight  bool                // an entry that may lock keys is not applied yet
	waiterSkipped bool                // a blocked command was passed over because of a lock
}

// source is where a write came from: a client of this node, or any client of a peer.
type source struct {
	client *command.Client
	peer   cluster.NodeID
}

func sourceOf(c *Request) source { return source{c.Call.Client, c.Peer} }

// hasLockInFlight reports whether an entry that may lock keys is still unapplied, in which case the next batch must
// wait.
func (r *Replica) hasLockInFlight() bool {
	p := &r.lockQueue
	if p.lockInFlight && r.proposals.unsynced == 0 && r.applied == r.log.LastIndex() {
		p.lockInFlight = false
	}
	return p.lockInFlight
}

// hasLocks reports whether any transaction holds locks in this partition.
func (r *Replica) hasLocks() bool {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return st.MetadataCount(store.Transactions) > 0
}

func isLock(c *Request) bool { return c.Call.Spec.Step == command.StepLock }

// parkConflicting parks the writes that conflict with a lock and returns the rest, reusing batch.
func (r *Replica) parkConflicting(batch []*Request) []*Request {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	if st.MetadataCount(store.Transactions) == 0 && !slices.ContainsFunc(batch, isLock) {
		return batch
	}
	passed := batch[:0]
	var pendingLocks map[string]struct{} // keys that this batch locks
	locksAll := false                    // this batch locks all keys
	for _, c := range batch {
		switch locked := locksAll || r.conflictsWithLock(st, c, pendingLocks); {
		case !locked:
			passed = append(passed, c)
			if isLock(c) {
				pendingLocks, r.lockQueue.lockInFlight = withKeys(pendingLocks, c), true
				locksAll = command.LocksPartition(c.Call.Spec, c.Call.Args)
			}
		case isLock(c) && command.IsNoWait(c.Call.Args):
			c.Call.Out.Reset()
			c.Call.Out.Error(command.ErrLocked)
			r.host.Finish(c, Done)
		default:
			r.park(c)
		}
	}
	clear(batch[len(passed):])
	return passed
}

func (r *Replica) park(c *Request) {
	p := &r.lockQueue
	p.writes, p.keys = append(p.writes, c), withKeys(p.keys, c)
	p.allKeys = p.allKeys || touchesAnyKey(c.Call)
	if c.Call.Spec.Step == command.NoStep {
		if p.sources == nil {
			p.sources = map[source]struct{}{}
		}
		p.sources[sourceOf(c)] = struct{}{}
	}
}

func withKeys(keys map[string]struct{}, c *Request) map[string]struct{} {
	if keys == nil {
		keys = map[string]struct{}{}
	}
	c.Call.Spec.AnyKey(c.Call.Args, func(key []byte) bool {
		keys[string(key)] = struct{}{}
		return false
	})
	return keys
}

// touchesAnyKey reports whether a write may access any key of the partition, and so conflicts with every lock.
func touchesAnyKey(c *command.Call) bool {
	return command.LocksPartition(c.Spec, c.Args) || c.Spec.UsesUndeclaredKeys(c.Args)
}

// conflictsWithLock reports whether a write must wait. pendingLocks are the keys locked earlier in the same batch. The
// caller must hold the store's read lock.
func (r *Replica) conflictsWithLock(st *store.Store, c *Request, pendingLocks map[string]struct{}) bool {
	p, call := &r.lockQueue, c.Call
	var own []byte
	switch call.Spec.Step {
	case command.StepFinish, command.StepResolve, command.StepCommit:
		return false // it holds the locks or needs none
	case command.StepLock, command.StepDecide:
		own = call.Args[1]
	case command.NoStep:
		if _, behind := p.sources[sourceOf(c)]; behind && call.Ordered {
			return true
		}
	}
	if touchesAnyKey(call) {
		return st.MetadataCount(store.Transactions) > 0 || len(pendingLocks) > 0 || len(p.writes) > 0
	}
	return call.Spec.AnyKey(call.Args, func(key []byte) bool {
		_, waits := p.keys[string(key)]
		_, comes := pendingLocks[string(key)]
		return waits || comes || p.allKeys || command.IsLocked(st, key, own)
	})
}

// waiterConflicts reports whether a lock prevents a blocked command from running now.
func (r *Replica) waiterConflicts(c *Request) bool {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	if st.MetadataCount(store.Transactions) == 0 && len(r.lockQueue.writes) == 0 && !r.lockQueue.lockInFlight || !r.conflictsWithLock(st, c, nil) {
		return false
	}
	r.lockQueue.waiterSkipped = true
	return true
}

// unpark retries all parked requests after a transaction step, and wakes the commands that are blocked on the unlocked
// keys.
func (r *Replica) unpark(unlocked [][]byte) {
	r.requeueParked()
	if len(r.waiters.all) > 0 {
		for _, key := range unlocked {
			r.serveNext(key)
		}
		if r.lockQueue.waiterSkipped {
			r.lockQueue.waiterSkipped = false
			r.serveAll()
		}
	}
	r.host.Wake(r)
}

// requeueParked moves the parked requests to the front of the queue.
func (r *Replica) requeueParked() {
	p := &r.lockQueue
	if len(p.writes) > 0 {
		r.queue.putBack(p.writes)
	}
	r.requeueParkedReads()
	p.writes, p.keys, p.sources, p.allKeys = nil, nil, nil, false
}

func (r *Replica) requeueParkedReads() {
	if p := &r.lockQueue; len(p.reads) > 0 {
		r.queue.Lock()
		r.queue.reads = append(p.reads, r.queue.reads...)
		r.queue.Unlock()
		p.reads = nil
	}
}

// drainTxnsDuringPause lets in-flight transactions finish during a write pause and rejects new ones, so that the frozen
// state has no locks and contains each transaction entirely or not at all. A pause for a split is short, so once no
// locks are held all requests simply wait.
func (r *Replica) drainTxnsDuringPause() {
	frozen := r.pause.isComplete()
	if r.pause.split != nil && (frozen || r.canSplit()) {
		return
	}
	var ends, refused []*Request
	r.queue.Lock()
	r.queue.writes = slices.DeleteFunc(r.queue.writes, func(c *Request) bool {
		switch c.Call.Spec.Step {
		case command.StepFinish, command.StepResolve:
			if frozen {
				return false // it held no lock
			}
			ends = append(ends, c)
		case command.StepLock, command.StepDecide, command.StepCommit:
			refused = append(refused, c)
		case command.NoStep:
			return false
		}
		return true
	})
	r.queue.Unlock()
	for _, c := range refused {
		c.Call.Out.Reset()
		c.Call.Out.Error(command.ErrTxnsPaused)
		r.host.Finish(c, Done)
	}
	if len(ends) > 0 {
		r.proposeOrReturn(ends)
	}
}
