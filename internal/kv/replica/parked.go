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
type parked struct {
	writes  []*Request
	reads   []*Request
	keys    map[string]struct{} // keys of the parked writes
	sources map[source]struct{} // sources of the parked writes
	all     bool                // a parked write may touch any key
	locks   bool                // an entry that may lock keys is not applied yet
	missed  bool                // a blocked command was passed over because of a lock
}

// source is where a write came from: a client of this node, or any client of a peer.
type source struct {
	client *command.Client
	peer   cluster.NodeID
}

func sourceOf(c *Request) source { return source{c.Call.Client, c.Peer} }

// hasLockInFlight reports whether an entry that may lock keys is still unapplied, in which case the next batch must
// wait.
func (r *Replica) isSettling() bool {
	p := &r.parked
	if p.locks && r.proposals.unsynced == 0 && r.applied == r.log.LastIndex() {
		p.locks = false
	}
	return p.locks
}

// hasLocks reports whether any transaction holds locks in this partition.
func (r *Replica) hasLocks() bool {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return st.Documents(store.Transactions) > 0
}

func isLock(c *Request) bool { return c.Call.Spec.Step == command.StepLock }

// parkConflicting parks the writes that conflict with a lock and returns the rest, reusing batch.
func (r *Replica) admit(batch []*Request) []*Request {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	if st.Documents(store.Transactions) == 0 && !slices.ContainsFunc(batch, isLock) {
		return batch
	}
	passed := batch[:0]
	var coming map[string]struct{} // keys that this batch locks
	everything := false            // this batch locks all keys
	for _, c := range batch {
		switch locked := everything || r.meetsLock(st, c, coming); {
		case !locked:
			passed = append(passed, c)
			if isLock(c) {
				coming, r.parked.locks = withKeys(coming, c), true
				everything = command.LocksEverything(c.Call.Spec, c.Call.Args)
			}
		case isLock(c) && command.IsHurried(c.Call.Args):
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
	p := &r.parked
	p.writes, p.keys = append(p.writes, c), withKeys(p.keys, c)
	p.all = p.all || isWide(c.Call)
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
func isWide(c *command.Call) bool {
	return command.LocksEverything(c.Spec, c.Args) || c.Spec.UsesUndeclaredKeys(c.Args)
}

// conflictsWithLock reports whether a write must wait. pendingLocks are the keys locked earlier in the same batch. The
// caller must hold the store's read lock.
func (r *Replica) meetsLock(st *store.Store, c *Request, coming map[string]struct{}) bool {
	p, call := &r.parked, c.Call
	var own []byte
	switch call.Spec.Step {
	case command.StepFinish, command.StepSettle, command.StepCommit:
		return false // it holds the locks or needs none
	case command.StepLock, command.StepDecide:
		own = call.Args[1]
	case command.NoStep:
		if _, behind := p.sources[sourceOf(c)]; behind && call.Ordered {
			return true
		}
	}
	if isWide(call) {
		return st.Documents(store.Transactions) > 0 || len(coming) > 0 || len(p.writes) > 0
	}
	return call.Spec.AnyKey(call.Args, func(key []byte) bool {
		_, waits := p.keys[string(key)]
		_, comes := coming[string(key)]
		return waits || comes || p.all || command.IsLocked(st, key, own)
	})
}

// waiterConflicts reports whether a lock prevents a blocked command from running now.
func (r *Replica) isBarred(c *Request) bool {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	if st.Documents(store.Transactions) == 0 && len(r.parked.writes) == 0 && !r.parked.locks || !r.meetsLock(st, c, nil) {
		return false
	}
	r.parked.missed = true
	return true
}

// unpark retries all parked requests after a transaction step, and wakes the commands that are blocked on the unlocked
// keys.
func (r *Replica) unpark(unlocked [][]byte) {
	r.returnParked()
	if len(r.waiters.all) > 0 {
		for _, key := range unlocked {
			r.serveNext(key)
		}
		if r.parked.missed {
			r.parked.missed = false
			r.serveAll()
		}
	}
	r.host.Wake(r)
}

// requeueParked moves the parked requests to the front of the queue.
func (r *Replica) returnParked() {
	p := &r.parked
	if len(p.writes) > 0 {
		r.queue.putBack(p.writes)
	}
	r.returnParkedReads()
	p.writes, p.keys, p.sources, p.all = nil, nil, nil, false
}

func (r *Replica) returnParkedReads() {
	if p := &r.parked; len(p.reads) > 0 {
		r.queue.Lock()
		r.queue.reads = append(p.reads, r.queue.reads...)
		r.queue.Unlock()
		p.reads = nil
	}
}

// drainTxnsDuringPause lets in-flight transactions finish during a write pause and rejects new ones, so that the frozen
// state has no locks and contains each transaction entirely or not at all. A pause for a split is short, so once no
// locks are held all requests simply wait.
func (r *Replica) endInHold() {
	frozen := r.held.isOver()
	if r.held.split != nil && (frozen || r.canSplit()) {
		return
	}
	var ends, refused []*Request
	r.queue.Lock()
	r.queue.writes = slices.DeleteFunc(r.queue.writes, func(c *Request) bool {
		switch c.Call.Spec.Step {
		case command.StepFinish, command.StepSettle:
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
		c.Call.Out.Error(command.ErrHeld)
		r.host.Finish(c, Done)
	}
	if len(ends) > 0 {
		r.enter(ends)
	}
}
