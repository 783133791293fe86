package node

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

// longPolls holds requests for changes or stream entries that have nothing to return yet. They are parked, by
// partition, on the leader, and executed again after a relevant change, a leader change or their timeout.
type held struct {
	count atomic.Int64 // parked calls; lets writes skip the lock when there are none

	mu         sync.Mutex
	partitions map[uint32]*heldCalls // only partitions with parked calls
}

// parkLongPoll parks a call whose result is empty and whose wait has not expired. It reports whether it did.
func (n *Node) hold(c *replica.Request) bool {
	if c.Call.Spec.Held == nil {
		return false
	}
	now := n.clock.Monotonic()
	if c.Hold == 0 {
		c.Hold = now + c.Call.Spec.Wait(c.Call.Args).Nanoseconds()
	}
	p := c.Partition
	r := n.replica(p)
	if now >= c.Hold || r == nil {
		return false
	}
	seen, ok := c.Call.Spec.Held.GoOn(c.Call)
	if !ok {
		return false
	}
	n.held.mu.Lock()
	h := n.held.partitions[p]
	if h == nil {
		h = newHeldCalls()
		n.held.partitions[p] = h
	}
	h.add(c, seen)
	n.held.count.Add(1)
	n.held.mu.Unlock()
	// Changes applied since the call was executed did not wake it, so check for them.
	st := r.Store()
	st.RLock()
	missed := st.Revision() != seen
	st.RUnlock()
	switch _, leading := r.Leadership(); {
	case !leading:
		n.shardOf(p).post(event{fn: func() { n.resume(p) }})
	case missed:
		n.shardOf(p).post(event{fn: func() { n.changed(r) }})
	}
	return true
}

// wakeAffectedPolls reruns the parked calls that are affected by a replica's latest changes.
func (n *Node) changed(r *replica.Replica) {
	if n.held.count.Load() == 0 {
		return
	}
	st := r.Store()
	n.wake(r.Partition(), func(h *heldCalls) []*replica.Request {
		st.RLock()
		defer st.RUnlock()
		return h.takeConcerned(st)
	})
}

// wakeAllPolls reruns all parked calls of a partition.
func (n *Node) resume(partition uint32) {
	if n.held.count.Load() == 0 {
		return
	}
	n.wake(partition, func(h *heldCalls) []*replica.Request {
		return h.take(func(*replica.Request) bool { return true })
	})
}

// wakePolls reruns the parked calls of a partition that take removes.
func (n *Node) wake(partition uint32, take func(*heldCalls) []*replica.Request) {
	n.held.mu.Lock()
	var calls []*replica.Request
	if h := n.held.partitions[partition]; h != nil {
		calls = n.held.remove(partition, h, take)
	}
	n.held.mu.Unlock()
	for _, c := range calls {
		n.execute(c)
	}
}

// remove removes and returns the calls that take selects. d.mu must be held.
func (d *held) remove(partition uint32, h *heldCalls, take func(*heldCalls) []*replica.Request) []*replica.Request {
	calls := take(h)
	if len(h.calls) == 0 {
		delete(d.partitions, partition)
	}
	d.count.Add(-int64(len(calls)))
	return calls
}

// wakeExpiredPolls reruns the parked calls whose wait has expired.
func (n *Node) resumeOverdue() {
	if n.held.count.Load() == 0 {
		return
	}
	now := n.clock.Monotonic()
	var overdue []*replica.Request
	n.held.mu.Lock()
	for _, p := range slices.Sorted(maps.Keys(n.held.partitions)) {
		if now < n.held.partitions[p].soon {
			continue
		}
		overdue = append(overdue, n.held.remove(p, n.held.partitions[p], func(h *heldCalls) []*replica.Request {
			return h.take(func(c *replica.Request) bool { return c.Hold <= now })
		})...)
	}
	n.held.mu.Unlock()
	for _, c := range overdue {
		n.execute(c)
	}
}

// takeLongPolls removes and returns all parked calls, sorted by partition. It is used on shutdown.
func (n *Node) takeHeld() (all []*replica.Request) {
	n.held.mu.Lock()
	defer n.held.mu.Unlock()
	for _, p := range slices.Sorted(maps.Keys(n.held.partitions)) {
		all = append(all, n.held.partitions[p].take(func(*replica.Request) bool { return true })...)
	}
	clear(n.held.partitions)
	n.held.count.Store(0)
	return all
}
