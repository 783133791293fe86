package router

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// While a partition is unavailable, the transactions that it has to decide keep their locks in the others. A script that computes key
// names waits for a partition without any locks, so it would fail everywhere. During an outage, it runs in a workspace instead, which waits
// only for the keys that it uses. The client's node decides that in advance, so that the script keeps its place in a pipeline.

// outageAfter is how long a partition must have been out of reach. Leadership transfers and splits take less.
const outageAfter = 300 * time.Millisecond

// outage tracks whether some partition is out of this node's reach.
type outage struct {
	beganAt  int64 // monotonic, or 0; owned by Tick
	isActive atomic.Bool
}

// checkOutage runs in Tick.
func (r *Router) checkOutage(now int64) {
	o, v := &r.outage, r.view.Load()
	switch {
	case v == nil || r.reachesAll(v):
		o.beganAt = 0
	case o.beganAt == 0:
		o.beganAt = now
	}
	o.isActive.Store(o.beganAt != 0 && now-o.beganAt >= outageAfter.Nanoseconds())
}

func (r *Router) reachesAll(v *View) bool {
	for p := range v.Keys.Partitions {
		if v.Keys.Exists(p) && !r.Reaches(v.Leaders.Leader(p)) {
			return false
		}
	}
	return true
}

// Reaches reports whether a node, which may be "", is this one or connected to it.
func (r *Router) Reaches(id cluster.NodeID) bool { return id == r.rt.ID || r.mux.Linked(id) }

// IsAvailable reports whether a partition has a leader within reach. It may notice an outage a moment late, and is cheap without one.
func (r *Router) IsAvailable(partition uint32) bool {
	leader := r.Leader(partition)
	return leader != "" && (!r.outage.isActive.Load() || r.Reaches(leader))
}

// mustAvoidLocks returns command.Call.AvoidsLocks for a new call.
func (r *Router) mustAvoidLocks(v *View, c *command.Call) bool {
	return r.outage.isActive.Load() && dependsOnOtherKeys(c) && len(v.Keys.AllPartitions()) > 1 && !r.reachesAll(v)
}

// dependsOnOtherKeys reports whether a call that is sent to a partition may fail there because of keys that it does not use.
func dependsOnOtherKeys(c *command.Call) bool {
	s := c.Spec
	if s.AnyKey(c.Args, func([]byte) bool { return true }) {
		return s.DiscoversKeys(c.Args)
	}
	// Without keys, a script or a question about scripts would go to the first partition.
	return s.Scope == command.Key && s.Group == "scripting" && (s.MayAccessUndeclared || !s.IsWrite())
}
