package node

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

const housekeepingInterval = 100 * time.Millisecond

// housekeepingLoop ticks the services until the node stops.
func (n *Node) housekeepingLoop() {
	ticker := time.NewTicker(housekeepingInterval)
	defer ticker.Stop()
	for {
		select {
		case <-n.rt.Stopping():
			return
		case <-ticker.C:
		case <-n.housekeepingCh:
		}
		n.runHousekeeping()
	}
}

// signalHousekeeping triggers a housekeeping pass without waiting for the next tick.
func (n *Node) signalHousekeeping() {
	select {
	case n.housekeepingCh <- struct{}{}:
	default:
	}
}

func (n *Node) runHousekeeping() {
	now := n.clock.Monotonic()
	for _, s := range n.services {
		s.Tick(now)
	}
}

// manageSpace measures memory and disk use, and frees what it can.
func (n *Node) manageSpace(now int64) {
	tight := n.compactForDiskSpace(now)
	n.admission.tick(now, n.router.View())
	n.budget.RetryWaiters()
	n.snapshotNewChildren(now, n.compactLongLog() || tight)
	n.clearUnverifiedTail()
}

// compactLongLog compacts the partition that pins the oldest log segment once the log is as large as the data, and
// reports whether it is. Snapshotting more often would dominate the work of a loaded node, and at this rate a restart
// reads at most twice the data. With little data, the log may grow larger.
func (n *Node) compactLongLog() (isLong bool) {
	v := n.router.View()
	if v == nil {
		return false
	}
	p, retained, ok := n.log.OldestPin()
	if !ok || retained < max(4*v.Map.Settings.CompactionBytes, n.admission.ledger.Usage().Live) {
		return false
	}
	if r := n.replica(p); r != nil {
		n.replicas.Post(r, r.CompactIfCaughtUp)
	}
	return true
}

// compactForDiskSpace requests the snapshots that free space on an almost full volume, and reports whether space is
// tight.
func (n *Node) compactForDiskSpace(now int64) (tight bool) {
	tight, partitions := n.volume.check(now, n.compacting.Load())
	for _, p := range partitions {
		if r := n.replica(p); r != nil {
			n.replicas.Post(r, r.Compact)
		}
	}
	return tight
}

// clearUnverifiedTail clears the log's record that its tail was truncated, once every replica has verified its entries.
func (n *Node) clearUnverifiedTail() {
	if !n.log.TailUnverified() || slices.ContainsFunc(n.replicas.All(), (*replica.Replica).TailUnverified) {
		return
	}
	n.log.MarkTailVerified()
}

// onShardTick records that the shard loop is alive, and continues leadership transfers while draining.
func (n *Node) onShardTick(s *shard) {
	if s == n.replicas.shards[0] {
		n.lastTick.Store(n.clock.Monotonic())
	}
	if n.draining.Load() {
		s.transferLeaderships()
	}
}
