package node

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

const (
	houseInterval  = 100 * time.Millisecond
	gossipInterval = 5 * time.Second
)

// keepHouse does what has no other occasion: calls whose deadline has passed,
// memory, log space, and repeating to peers who leads, should news have got lost.
func (n *Node) keepHouse() {
	ticker := time.NewTicker(houseInterval)
	defer ticker.Stop()
	for {
		select {
		case <-n.stopping:
			return
		case <-ticker.C:
		case <-n.houseCalls:
		}
		n.lookAfterHouse()
	}
}

// callHouse has the house looked after at once.
func (n *Node) callHouse() {
	select {
	case n.houseCalls <- struct{}{}:
	default:
	}
}

func (n *Node) lookAfterHouse() {
	now := n.clock.Monotonic()
	n.noteService(now)
	n.heat.turnLoad(now)
	n.endForwards(now)
	n.endWaits(now)
	n.lookAfterAway(now)
	n.lookAfterMessages(now)
	n.lookAfterTogether(now)
	tight := n.freeDisk(now)
	n.admission.tick(now)
	n.budget.Review()
	n.lookAfterCuts(now, n.admission.ledger.Usage(), n.admission.ledger.IsStarved())
	n.lookAfterArchive(now)
	n.storeNewborn(now, n.freeLog() || tight)
	n.forgetFormer()
	n.resumeOverdue()
	n.endDoubt()
	n.keepUsers(now)
	n.keepRestoring(now)
	if n.nextGossip == 0 {
		n.nextGossip = now + n.gossipPause()
	}
	if now < n.nextGossip {
		return
	}
	n.nextGossip = now + n.gossipPause()
	if v := n.view.Load(); v != nil {
		for _, m := range v.m.Members {
			if m.ID != n.id {
				n.Connected(m.ID)
			}
		}
	}
}

// gossipPause returns nanoseconds that differ between nodes and times.
func (n *Node) gossipPause() int64 {
	return gossipInterval.Nanoseconds() + n.random.Int64N(gossipInterval.Nanoseconds())
}

// freeLog compacts the partition that holds the oldest log segment back, once the log is as long
// as the data: a node that wrote its state more often than that would do little else under load,
// and its start reads no more than twice the data. Little data may have a longer log. It tells whether
// the log is that long.
func (n *Node) freeLog() (isLong bool) {
	v := n.view.Load()
	if v == nil {
		return false
	}
	p, retained, ok := n.log.Holding()
	if !ok || retained < max(4*v.m.Settings.CompactionBytes, n.admission.ledger.Usage().Live) {
		return false
	}
	if r := n.replica(p); r != nil {
		n.shardOf(p).post(event{r: r, fn: r.Compact})
	}
	return true
}

// freeDisk asks for the snapshots that make room on a volume that is filling up, and tells whether it is.
func (n *Node) freeDisk(now int64) (tight bool) {
	tight, partitions := n.volume.check(now, n.compacting.Load())
	for _, p := range partitions {
		if r := n.replica(p); r != nil {
			n.shardOf(p).post(event{r: r, fn: r.Compact})
		}
	}
	return tight
}

// endDoubt lets the log forget that its end was cut, when no replica minds any more.
func (n *Node) endDoubt() {
	if !n.log.Doubtful() || slices.ContainsFunc(n.allReplicas(), (*replica.Replica).Doubtful) {
		return
	}
	n.log.EndDoubt()
}

// beat notes that a shard's loop is alive.
func (n *Node) beat(s *shard) {
	if s == n.shards[0] {
		n.beats.Store(n.clock.Monotonic())
	}
	if n.draining.Load() {
		s.handOver()
	}
}
