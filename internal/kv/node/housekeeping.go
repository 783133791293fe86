package node

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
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
	view := n.router.View()
	n.compactor.freeSpace(now, view)
	n.admission.tick(now, view)
	n.budget.RetryWaiters()
	n.clearUnverifiedTail()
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
