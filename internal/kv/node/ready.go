package node

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
)

// Healthy reports whether the event loops are running.
func (n *Node) Healthy() bool {
	return n.clock.Monotonic()-n.lastTick.Load() < stall.Max.Nanoseconds()
}

// Ready reports whether clients should be sent to this node and, if not, why. A node is ready if it belongs to a
// cluster, is not stopping, and can execute or forward some commands. A leaderless partition affects all nodes equally,
// so it is no reason to avoid this one. An isolated node that leads nothing is not ready, because the others may be
// fully available.
func (n *Node) Ready() (bool, string) {
	v := n.router.View()
	switch {
	case n.router.IsRestoring(v):
		return false, n.restorer.Describe(n.router.Map())
	case v == nil:
		return false, "waiting to join a cluster"
	case v.Map.NeedsUpgrade():
		return false, command.OldFormatReason
	case n.fence.abandoned.Load():
		return false, cluster.AbandonedVolume
	case n.draining.Load():
		return false, "stopping: transferring leadership"
	case n.users.IsWaiting():
		return false, "waiting for the user list: logins are rejected until it arrives"
	case n.role != nil && n.role.DelaysReadiness():
		return false, "checking whether a standby has taken over"
	case n.origin != nil && n.origin.IsChecking():
		return false, "checking whether a copy has taken over"
	case n.availability.canServe(v) || n.availability.servedRecently(n.clock.Monotonic()):
		return true, ""
	}
	missing, _ := v.Leaders.Leaderless()
	return false, fmt.Sprintf("this node cannot serve any key: %d of %d partitions have no known leader, and the leaders of the others "+
		"are unreachable",
		missing, v.Leaders.Active())
}

// Writable is like Ready, but also requires that the cluster is the primary, has not been replaced by a copy, and accepts writes.
func (n *Node) Writable() (bool, string) {
	if ready, reason := n.Ready(); !ready {
		return false, reason
	}
	if n.origin.IsReplaced() {
		return false, "a copy of this cluster has taken over"
	}
	return n.role.IsWritable()
}
