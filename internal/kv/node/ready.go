package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// Healthy reports whether the event loops are running.
func (n *Node) Healthy() bool {
	return n.clock.Monotonic()-n.lastTick.Load() < maxStall.Nanoseconds()
}

// electionGrace is how long a node stays ready after it becomes unable to serve. Elections and leadership transfers
// take less time, and calls wait for them. Removing all nodes from a Service during one would itself cause an outage.
const electionGrace = 3 * time.Second

// Ready reports whether clients should be sent to this node and, if not, why. A node is ready if it belongs to a
// cluster, is not stopping, and can execute or forward some commands. A leaderless partition affects all nodes equally,
// so it is no reason to avoid this one. An isolated node that leads nothing is not ready, because the others may be
// fully available.
func (n *Node) Ready() (bool, string) {
	v := n.view.Load()
	switch {
	case n.isRestoring(v):
		return false, n.restoreMessage()
	case v == nil:
		return false, "waiting to join a cluster"
	case n.draining.Load():
		return false, "stopping: transferring leadership"
	case n.waitsForUsers():
		return false, "waiting for the user list: logins are rejected until it arrives"
	case n.canServe(v) || n.servedRecently():
		return true, ""
	}
	missing, _ := v.routing.leaderless()
	return false, fmt.Sprintf("this node cannot serve any key: %d of %d partitions have no known leader, and the leaders of the others "+
		"are unreachable",
		missing, v.routing.total())
}

// canServe reports whether this node can execute or forward commands for some partition, or may serve reads without a
// leader.
func (n *Node) canServe(v *view) bool {
	for p := range v.routing.count() {
		if leader := v.routing.leader(uint32(p)); leader == n.id || leader != "" && n.transport.Linked(leader) {
			return true
		}
	}
	return v.m.Settings.Reads == cluster.ReadsAny && slices.ContainsFunc(n.allReplicas(), func(r *replica.Replica) bool {
		return r.Status().State == cluster.ReplicaRunning
	})
}

// updateLastServed records now if the node can serve.
func (n *Node) updateLastServed(now int64) {
	if v := n.view.Load(); v != nil && n.canServe(v) {
		n.lastServed.Store(now)
	}
}

func (n *Node) servedRecently() bool {
	last := n.lastServed.Load()
	return last != 0 && n.clock.Monotonic()-last < electionGrace.Nanoseconds()
}
