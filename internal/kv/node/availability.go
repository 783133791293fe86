package node

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// electionGrace is how long a node stays ready after it becomes unable to serve. Elections and leadership transfers
// take less time, and calls wait for them. Removing all nodes from a Service during one would itself cause an outage.
const electionGrace = 3 * time.Second

// availability tracks whether the node can serve any key.
type availability struct {
	router   *router.Router
	replicas *replicaSet

	lastServed atomic.Int64 // monotonic time at which canServe was last true; 0 if never
}

// canServe reports whether this node can execute or forward commands for some partition, or may serve reads without a
// leader.
func (a *availability) canServe(v *router.View) bool {
	for p := range v.Leaders.Count() {
		if a.router.Reaches(v.Leaders.Leader(uint32(p))) {
			return true
		}
	}
	return v.Map.Settings.Reads == cluster.ReadsAny && slices.ContainsFunc(a.replicas.All(), func(r *replica.Replica) bool {
		return r.Status().State == cluster.ReplicaRunning
	})
}

// sample records now if the node can serve.
func (a *availability) sample(now int64) {
	if v := a.router.View(); v != nil && a.canServe(v) {
		a.lastServed.Store(now)
	}
}

func (a *availability) servedRecently(now int64) bool {
	last := a.lastServed.Load()
	return last != 0 && now-last < electionGrace.Nanoseconds()
}
