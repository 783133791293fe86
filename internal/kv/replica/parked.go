package replica

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// parked are the calls that wait for a transaction over several partitions, which has locked some of
// their keys (see command/together.go). No entry that concerns a locked key comes into the log, but
// those of that transaction; this is where it is decided. So:
//
//   - A write waits here if one of its keys is locked, and if a call before it waits for the same key.
//     The order of writes of a key stays, and nobody is overtaken for ever.
//   - A pipelined write waits if an earlier write from the same source does, so a connection's writes stay in order.
//   - Behind an entry that may lock keys comes no other before that is applied: only then is it known.
//   - With each step of such a transaction all of them try again.
//
// Without locks it costs a look at how many there are, for each batch.
type parked struct {
	writes  []*Request
	reads   []*Request
	keys    map[string]struct{} // of the writes
	sources map[source]struct{} // of the writes
	all     bool                // one of them is about all keys
	locks   bool                // an entry may lock keys, and is not applied yet
	missed  bool                // a call that waits for elements could not take them because of a lock
}

// source is where a write came from: a client of this node, or any client of a peer.
type source struct {
	client *command.Client
	peer   cluster.NodeID
}

func sourceOf(c *Request) source { return source{c.Call.Client, c.Peer} }

// isSettling tells whether the next batch has to wait until it is known what is locked.
func (r *Replica) isSettling() bool {
	p := &r.parked
	if p.locks && r.proposals.unsynced == 0 && r.applied == r.log.LastIndex() {
		p.locks = false
	}
	return p.locks
}

// hasLocks tells whether a transaction has locked keys here.
func (r *Replica) hasLocks() bool {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return st.Documents(store.Transactions) > 0
}

func isLock(c *Request) bool { return c.Call.Spec.Step == command.StepLock }

// admit returns the calls of a batch that can go into the log, in its memory. The others wait here.
func (r *Replica) admit(batch []*Request) []*Request {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	if st.Documents(store.Transactions) == 0 && !slices.ContainsFunc(batch, isLock) {
		return batch
	}
	passed := batch[:0]
	var coming map[string]struct{} // keys that this batch locks
	everything := false            // it locks all there are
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

// isWide reports whether a write may concern any key of the partition, so that every lock is in its way.
func isWide(c *command.Call) bool {
	return command.LocksEverything(c.Spec, c.Args) || c.Spec.UsesUndeclaredKeys(c.Args)
}

// meetsLock tells whether a write has to wait. coming are keys that will be locked before it. It needs the
// store's lock for reading.
func (r *Replica) meetsLock(st *store.Store, c *Request, coming map[string]struct{}) bool {
	p, call := &r.parked, c.Call
	var own []byte
	switch call.Spec.Step {
	case command.StepFinish, command.StepSettle, command.StepCommit:
		return false // it has the locks, or needs none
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

// isBarred tells whether a call that waits for elements could not take them now.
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

// unpark has all try again that wait here, after a step of a transaction. Unlocked are the keys that are
// free now: what they hold may be what somebody waits for.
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

// returnParked puts them back into the queue, before all that came later.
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

// endInHold lets the transactions end that are under way when writes are held, and none begin: so the
// state that is frozen has no lock, and each of them as a whole or not at all. For a split there is nothing to end
// without a lock, and it is over soon: all wait.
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
				return false // it had no lock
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
