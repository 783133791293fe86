package node

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

const (
	housekeepingInterval = 100 * time.Millisecond
	gossipInterval       = 5 * time.Second
)

// housekeepingLoop runs the periodic tasks: expiring calls, managing memory and log space, and repeating leadership
// announcements in case one was lost.
func (n *Node) housekeepingLoop() {
	ticker := time.NewTicker(housekeepingInterval)
	defer ticker.Stop()
	for {
		select {
		case <-n.stopping:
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
	n.updateLastServed(now)
	n.keyStats.rotateLoad(now)
	n.expireForwards(now)
	n.expireQueued(now)
	n.checkBlockedForwards(now)
	n.tickPubSub(now)
	n.recoverTxns(now)
	tight := n.compactForDiskSpace(now)
	n.admission.tick(now)
	n.budget.RetryWaiters()
	n.expireSnapshotSets(now, n.admission.ledger.Usage(), n.admission.ledger.IsStarved())
	n.maybeArchiveLog(now)
	n.snapshotNewChildren(now, n.compactLongLog() || tight)
	n.expireDepartedPeers()
	n.wakeExpiredPolls()
	n.clearUnverifiedTail()
	n.syncUsers(now)
	n.retryRestore(now)
	if n.nextGossip == 0 {
		n.nextGossip = now + n.nextGossipDelay()
	}
	if now < n.nextGossip {
		return
	}
	n.nextGossip = now + n.nextGossipDelay()
	if v := n.view.Load(); v != nil {
		for _, m := range v.m.Members {
			if m.ID != n.id {
				n.Connected(m.ID)
			}
		}
	}
}

// nextGossipDelay returns the jittered delay until the next announcement, in nanoseconds.
func (n *Node) nextGossipDelay() int64 {
	return gossipInterval.Nanoseconds() + n.random.Int64N(gossipInterval.Nanoseconds())
}

// compactLongLog compacts the partition that pins the oldest log segment once the log is as large as the data, and
// reports whether it is. Snapshotting more often would dominate the work of a loaded node, and at this rate a restart
// reads at most twice the data. With little data, the log may grow larger.
func (n *Node) compactLongLog() (isLong bool) {
	v := n.view.Load()
	if v == nil {
		return false
	}
	p, retained, ok := n.log.OldestPin()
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
func (n *Node) compactForDiskSpace(now int64) (tight bool) {
	tight, partitions := n.volume.check(now, n.compacting.Load())
	for _, p := range partitions {
		if r := n.replica(p); r != nil {
			n.shardOf(p).post(event{r: r, fn: r.Compact})
		}
	}
	return tight
}

// clearUnverifiedTail clears the log's record that its tail was truncated, once every replica has verified its entries.
func (n *Node) clearUnverifiedTail() {
	if !n.log.TailUnverified() || slices.ContainsFunc(n.allReplicas(), (*replica.Replica).TailUnverified) {
		return
	}
	n.log.MarkTailVerified()
}

// onShardTick records that the shard loop is alive, and continues leadership transfers while draining.
func (n *Node) onShardTick(s *shard) {
	if s == n.shards[0] {
		n.lastTick.Store(n.clock.Monotonic())
	}
	if n.draining.Load() {
		s.transferLeaderships()
	}
}
