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

// housekeepingLoop runs the periodic tasks: expiring calls, managing memory and log space, and repeating leadership
// announcements in case one was lost.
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

// signalHousekeeping triggers a housekeeping pass without waiting for the next tick.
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

// nextGossipDelay returns the jittered delay until the next announcement, in nanoseconds.
func (n *Node) gossipPause() int64 {
	return gossipInterval.Nanoseconds() + n.random.Int64N(gossipInterval.Nanoseconds())
}

// compactLongLog compacts the partition that pins the oldest log segment once the log is as large as the data, and
// reports whether it is. Snapshotting more often would dominate the work of a loaded node, and at this rate a restart
// reads at most twice the data. With little data, the log may grow larger.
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

// compactForDiskSpace requests the snapshots that free space on an almost full volume, and reports whether space is
// tight.
func (n *Node) freeDisk(now int64) (tight bool) {
	tight, partitions := n.volume.check(now, n.compacting.Load())
	for _, p := range partitions {
		if r := n.replica(p); r != nil {
			n.shardOf(p).post(event{r: r, fn: r.Compact})
		}
	}
	return tight
}

// clearUnverifiedTail clears the log's record that its tail was truncated, once every replica has verified its entries.
func (n *Node) endDoubt() {
	if !n.log.Doubtful() || slices.ContainsFunc(n.allReplicas(), (*replica.Replica).Doubtful) {
		return
	}
	n.log.EndDoubt()
}

// onShardTick records that the shard loop is alive, and continues leadership transfers while draining.
func (n *Node) beat(s *shard) {
	if s == n.shards[0] {
		n.beats.Store(n.clock.Monotonic())
	}
	if n.draining.Load() {
		s.handOver()
	}
}
