package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// maxConcurrentTransfers limits the leadership transfers that a shard runs at a time. Each partition is briefly
// leaderless, and that gap grows with the number of concurrent transfers.
const maxConcurrentTransfers = 2

// Drain implements cluster.Admin. When it returns nil, the other nodes have the outcome of every request that they
// forwarded here and have stopped sending more, so the node can exit without affecting them.
func (n *Node) Drain(ctx context.Context) error {
	n.draining.Store(true)
	for idle := false; ; {
		before := n.router.RejectedForwards()
		busy := n.replicas.transferLeaderships()
		if idle && !busy {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("this node still leads partitions or serves requests from other nodes: %w", ctx.Err())
		case <-n.stopped:
			return service.ErrStopping
		case <-time.After(n.timing.Tick):
			idle = !busy && n.router.RejectedForwards() == before
		}
	}
}

// transferLeaderships starts a few leadership transfers on each shard. It reports whether any are in progress, or any
// writes are waiting for the next leader to resolve their outcome.
func (rs *replicaSet) transferLeaderships() (busy bool) {
	for _, s := range rs.shards {
		s.do(func() {
			busy = s.transferLeaderships() || slices.ContainsFunc(s.inOrder, (*replica.Replica).HasUnresolvedProposals) || busy
		})
	}
	return busy
}

// transferLeaderships starts transfers up to the limit and reports whether any are in progress. It is called again
// whenever one completes. It proceeds round-robin, so that a partition without a willing successor does not block the
// others.
func (s *shard) transferLeaderships() (inProgress bool) {
	count := 0
	for _, r := range s.inOrder {
		if r.IsTransferringLeadership() {
			count++
		}
	}
	for range s.inOrder {
		if count >= maxConcurrentTransfers {
			break
		}
		s.transferCursor = (s.transferCursor + 1) % len(s.inOrder)
		if r := s.inOrder[s.transferCursor]; !r.IsTransferringLeadership() && r.TransferToBestVoter() {
			s.touch(r)
			count++
		}
	}
	return count > 0
}
