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
type longPolls struct {
	count atomic.Int64 // parked calls; lets writes skip the lock when there are none

	mu         sync.Mutex
	partitions map[uint32]*pollSet // only partitions with parked calls
}

// parkLongPoll parks a call whose result is empty and whose wait has not expired. It reports whether it did.
func (n *Node) parkLongPoll(c *replica.Request) bool {
	if c.Call.Spec.LongPoll == nil {
		return false
	}
	now := n.clock.Monotonic()
	if c.PollUntil == 0 {
		c.PollUntil = now + c.Call.Spec.Wait(c.Call.Args).Nanoseconds()
	}
	p := c.Partition
	r := n.replica(p)
	if now >= c.PollUntil || r == nil {
		return false
	}
	seen, ok := c.Call.Spec.LongPoll.Continue(c.Call)
	if !ok {
		return false
	}
	n.longPolls.mu.Lock()
	h := n.longPolls.partitions[p]
	if h == nil {
		h = newPollSet()
		n.longPolls.partitions[p] = h
	}
	h.add(c, seen)
	n.longPolls.count.Add(1)
	n.longPolls.mu.Unlock()
	// Changes applied since the call was executed did not wake it, so check for them.
	st := r.Store()
	st.RLock()
	missed := st.Revision() != seen
	st.RUnlock()
	switch _, leading := r.Leadership(); {
	case !leading:
		n.shardOf(p).post(event{fn: func() { n.wakeAllPolls(p) }})
	case missed:
		n.shardOf(p).post(event{fn: func() { n.wakeAffectedPolls(r) }})
	}
	return true
}

// wakeAffectedPolls reruns the parked calls that are affected by a replica's latest changes.
func (n *Node) wakeAffectedPolls(r *replica.Replica) {
	if n.longPolls.count.Load() == 0 {
		return
	}
	st := r.Store()
	n.wakePolls(r.Partition(), func(h *pollSet) []*replica.Request {
		st.RLock()
		defer st.RUnlock()
		return h.takeAffected(st)
	})
}

// wakeAllPolls reruns all parked calls of a partition.
func (n *Node) wakeAllPolls(partition uint32) {
	if n.longPolls.count.Load() == 0 {
		return
	}
	n.wakePolls(partition, func(h *pollSet) []*replica.Request {
		return h.take(func(*replica.Request) bool { return true })
	})
}

// wakePolls reruns the parked calls of a partition that take removes.
func (n *Node) wakePolls(partition uint32, take func(*pollSet) []*replica.Request) {
	n.longPolls.mu.Lock()
	var calls []*replica.Request
	if h := n.longPolls.partitions[partition]; h != nil {
		calls = n.longPolls.remove(partition, h, take)
	}
	n.longPolls.mu.Unlock()
	for _, c := range calls {
		n.execute(c)
	}
}

// remove removes and returns the calls that take selects. d.mu must be held.
func (d *longPolls) remove(partition uint32, h *pollSet, take func(*pollSet) []*replica.Request) []*replica.Request {
	calls := take(h)
	if len(h.calls) == 0 {
		delete(d.partitions, partition)
	}
	d.count.Add(-int64(len(calls)))
	return calls
}

// wakeExpiredPolls reruns the parked calls whose wait has expired.
func (n *Node) wakeExpiredPolls() {
	if n.longPolls.count.Load() == 0 {
		return
	}
	now := n.clock.Monotonic()
	var overdue []*replica.Request
	n.longPolls.mu.Lock()
	for _, p := range slices.Sorted(maps.Keys(n.longPolls.partitions)) {
		if now < n.longPolls.partitions[p].earliestDeadline {
			continue
		}
		overdue = append(overdue, n.longPolls.remove(p, n.longPolls.partitions[p], func(h *pollSet) []*replica.Request {
			return h.take(func(c *replica.Request) bool { return c.PollUntil <= now })
		})...)
	}
	n.longPolls.mu.Unlock()
	for _, c := range overdue {
		n.execute(c)
	}
}

// takeLongPolls removes and returns all parked calls, sorted by partition. It is used on shutdown.
func (n *Node) takeLongPolls() (all []*replica.Request) {
	n.longPolls.mu.Lock()
	defer n.longPolls.mu.Unlock()
	for _, p := range slices.Sorted(maps.Keys(n.longPolls.partitions)) {
		all = append(all, n.longPolls.partitions[p].take(func(*replica.Request) bool { return true })...)
	}
	clear(n.longPolls.partitions)
	n.longPolls.count.Store(0)
	return all
}
