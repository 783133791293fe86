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

const (
	// outageAfter is how long a partition must have been out of reach. Leadership transfers and splits take less.
	outageAfter = 300 * time.Millisecond
	// maxAftermath is how long the locks can outlast an outage, until their next attempt at recovery.
	maxAftermath = 4 * time.Second
)

// outage tracks whether some partition is out of this node's reach.
type outage struct {
	beganAt, endsAt int64       // monotonic; owned by Tick. beganAt is 0 while all partitions are within reach
	isActive        atomic.Bool // there is an outage, or its aftermath
}

func (o *outage) observe(now int64, isComplete bool) {
	switch {
	case isComplete:
		o.beganAt = 0
	case o.beganAt == 0:
		o.beganAt = now
	case now-o.beganAt >= outageAfter.Nanoseconds():
		o.endsAt = max(o.endsAt, now+min(now-o.beganAt, maxAftermath.Nanoseconds()))
	}
	o.isActive.Store(now < o.endsAt)
}

// checkOutage runs in Tick.
func (r *Router) checkOutage(now int64) {
	v := r.view.Load()
	if v == nil {
		return
	}
	reached, missing := 0, 0
	for p := range v.Keys.Partitions {
		switch {
		case !v.Keys.Exists(p):
		case r.Reaches(v.Leaders.Leader(p)):
			reached++
		default:
			missing++
		}
	}
	r.outage.observe(now, missing == 0 || reached == 0) // with none in reach, as at the start, no script can run anyway
}

// Reaches reports whether a node, which may be "", is this one or connected to it.
func (r *Router) Reaches(id cluster.NodeID) bool { return id == r.rt.ID || r.mux.Linked(id) }

// IsAvailable reports whether a partition has a leader within reach. It may notice an outage a moment late, and is cheap without one.
func (r *Router) IsAvailable(partition uint32) bool {
	leader := r.Leader(partition)
	return leader != "" && (!r.outage.isActive.Load() || r.Reaches(leader))
}

// dependsOnOtherKeys reports whether a call that is sent to a partition may fail there because of keys that it does not use.
func dependsOnOtherKeys(c *command.Call) bool {
	hasKeys := c.Spec.AnyKey(c.Args, func([]byte) bool { return true })
	return c.Spec.DiscoversKeys(c.Args) || (c.Spec.MayAccessUndeclared && !hasKeys) // the latter goes to the first partition
}
