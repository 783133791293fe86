package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// Healthy reports whether the event loops are running.
func (n *Node) Healthy() bool {
	return n.clock.Monotonic()-n.lastTick.Load() < stall.Max.Nanoseconds()
}

// electionGrace is how long a node stays ready after it becomes unable to serve. Elections and leadership transfers
// take less time, and calls wait for them. Removing all nodes from a Service during one would itself cause an outage.
const electionGrace = 3 * time.Second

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
	case n.draining.Load():
		return false, "stopping: transferring leadership"
	case n.users.IsWaiting():
		return false, "waiting for the user list: logins are rejected until it arrives"
	case n.role != nil && n.role.IsChecking():
		return false, "checking whether a standby has taken over"
	case n.canServe(v) || n.servedRecently():
		return true, ""
	}
	missing, _ := v.Leaders.Leaderless()
	return false, fmt.Sprintf("this node cannot serve any key: %d of %d partitions have no known leader, and the leaders of the others "+
		"are unreachable",
		missing, v.Leaders.Active())
}

// canServe reports whether this node can execute or forward commands for some partition, or may serve reads without a
// leader.
func (n *Node) canServe(v *router.View) bool {
	for p := range v.Leaders.Count() {
		if leader := v.Leaders.Leader(uint32(p)); leader == n.id || leader != "" && n.transport.Linked(leader) {
			return true
		}
	}
	return v.Map.Settings.Reads == cluster.ReadsAny && slices.ContainsFunc(n.replicas.All(), func(r *replica.Replica) bool {
		return r.Status().State == cluster.ReplicaRunning
	})
}

// updateLastServed records now if the node can serve.
func (n *Node) updateLastServed(now int64) {
	if v := n.router.View(); v != nil && n.canServe(v) {
		n.lastServed.Store(now)
	}
}

func (n *Node) servedRecently() bool {
	last := n.lastServed.Load()
	return last != 0 && n.clock.Monotonic()-last < electionGrace.Nanoseconds()
}

// Writable is like Ready, but also requires that the cluster is the primary and accepts writes.
func (n *Node) Writable() (bool, string) {
	if ready, reason := n.Ready(); !ready {
		return false, reason
	}
	return n.role.IsWritable()
}
