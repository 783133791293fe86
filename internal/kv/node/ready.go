package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// Healthy tells whether the event loops run.
func (n *Node) Healthy() bool {
	return n.clock.Monotonic()-n.beats.Load() < maxStall.Nanoseconds()
}

// electionGrace is how long a node that served may serve nothing before it counts as not
// ready: an election or a hand-over takes less, and calls wait for it. To take all nodes
// out of a Service for that long would be the failure.
const electionGrace = 3 * time.Second

// Ready tells whether clients should be sent to this node, and if not, why: it belongs to
// a cluster, does not stop, and can answer or forward something. A partition without a
// leader has none for any node, so it is no reason to avoid this one. A node that is cut
// off from all others, and leads nothing, serves nobody while the others may serve all.
func (n *Node) Ready() (bool, string) {
	v := n.view.Load()
	switch {
	case n.isRestoring(v):
		return false, n.restoreReport()
	case v == nil:
		return false, "waiting to join a cluster"
	case n.draining.Load():
		return false, "stopping: transferring leadership"
	case n.waitsForUsers():
		return false, "waiting for the user list: logins are rejected until it arrives"
	case n.serves(v) || n.servedLately():
		return true, ""
	}
	missing, _ := v.routing.leaderless()
	return false, fmt.Sprintf("this node cannot serve any key: %d of %d partitions have no known leader, and the leaders of the others "+
		"are unreachable",
		missing, v.routing.total())
}

// serves tells whether there is a partition whose commands this node can execute or
// forward, or whose reads it may answer without a leader.
func (n *Node) serves(v *view) bool {
	for p := range v.routing.count() {
		if leader := v.routing.leader(uint32(p)); leader == n.id || leader != "" && n.transport.Linked(leader) {
			return true
		}
	}
	return v.m.Settings.Reads == cluster.ReadsAny && slices.ContainsFunc(n.allReplicas(), func(r *replica.Replica) bool {
		return r.Status().State == cluster.ReplicaRunning
	})
}

// noteService remembers when this node last served.
func (n *Node) noteService(now int64) {
	if v := n.view.Load(); v != nil && n.serves(v) {
		n.served.Store(now)
	}
}

func (n *Node) servedLately() bool {
	last := n.served.Load()
	return last != 0 && n.clock.Monotonic()-last < electionGrace.Nanoseconds()
}
