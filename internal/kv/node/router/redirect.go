package router

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Calls from cluster clients follow the normal path, with two differences. A call for a partition that another node
// leads is redirected instead of forwarded. A call without keys covers only the partitions that this node leads,
// because cluster clients send it to every node and combine the results.
//
// Redirects never loop. A client is redirected only to a node that has announced its own leadership. If that node has
// since stepped down, it knows a later term than the redirecting node, and either names that term's leader or queues
// the call until there is one. A client is also redirected only to a connected node: between the failure of a leader
// and the election of the next, the call is queued. A call that was queued is then forwarded, because its client may
// already have tried other nodes, and clients follow only a few redirects.

// redirect handles a cluster client's call for a partition that another node leads.
func (r *Router) redirect(v *View, leads *cluster.Leadership, req *replica.Request) {
	switch leader := leads.Leader.Node; {
	case !r.mux.Linked(leader):
		r.retryOrFail(v, req)
	case !r.isLayoutSettling(v) && r.setMovedReply(v, leader, req):
		r.reply(req)
	default:
		r.forward(leads, req)
	}
}

// setMovedReply sets the call's reply to a redirect to leader and reports whether it did. It does not if leader is this
// node, is not in the map, or serves no cluster clients.
func (r *Router) setMovedReply(v *View, leader cluster.NodeID, req *replica.Request) bool {
	first, last, _ := req.Call.Spec.KeyRange(req.Call.Args)
	if first > last {
		return false
	}
	// Use the last key, because the first may be a placeholder for a database.
	message := r.movedError(v, leader, ring.ClientSlot(req.Call.Args[last]), req.Call.Listener)
	if message != "" {
		req.Call.Out.Reset()
		req.Call.Out.Error(message)
	}
	return message != ""
}

func (r *Router) movedError(v *View, leader cluster.NodeID, slot uint16, a command.Listener) string {
	endpoint, known := v.clusterEndpoint(leader)
	if !known || leader == r.rt.ID {
		return ""
	}
	to := endpoint.For(a)
	return fmt.Sprintf("MOVED %d %s:%d", slot, to.Host, to.Port)
}

// Moved returns the MOVED error for a slot of database 0, or "" if this node serves the slot or its leader is
// uncertain.
func (r *Router) Moved(slot uint16, a command.Listener) string {
	v := r.view.Load()
	if v == nil || r.isLayoutSettling(v) {
		return ""
	}
	leader := v.Leaders.Leader(v.Keys.Partition(v.Keys.Databases.DefaultDatabaseSlot(slot)))
	if leader == "" || leader == r.rt.ID || !r.mux.Linked(leader) {
		return ""
	}
	return r.movedError(v, leader, slot, a)
}

// flushGracePeriod is how long after losing leadership a node still includes a partition in FLUSHALL.
const flushGracePeriod = 10 * time.Minute

// scanGracePeriod returns how long before the start of a scan this node may have lost leadership of a partition and
// still scan it. Clients scan nodes one by one, and may have finished with the new leader already. Outside this period,
// a node returns only keys that it serves. Nodes hold similar amounts of data, so the period is the time that a slow
// client needs to scan this one.
func (r *Router) scanGracePeriod() time.Duration {
	const (
		least, most = 5 * time.Second, 10 * time.Minute
		perKey      = 100 * time.Microsecond
	)
	keys := 0
	for _, local := range r.replicas.All() {
		keys += local.State().Len()
	}
	return min(least+time.Duration(keys)*perKey, most)
}

// startOnLedPartitions starts a cluster client's keyless call on the partitions that this node leads.
func (r *Router) startOnLedPartitions(v *View, c *command.Call, deadline int64) {
	if c.Spec.Scope == command.OnePartition {
		r.scanLedPartitions(v, c, deadline)
		return
	}
	now := r.rt.Clock.Monotonic()
	since := now
	if c.Spec.IsWrite() {
		// It is harmless if two nodes flush a partition, but not if neither does.
		since = now - flushGracePeriod.Nanoseconds()
	}
	var led []uint32
	for _, p := range v.Leaders.ledSince(since) {
		if !v.SlotMap.IsMerged(p) {
			led = append(led, p)
		} else if owner := v.SlotMap.CurrentOwner(p); c.Spec.IsWrite() && !slices.Contains(led, owner) {
			led = append(led, owner)
		}
	}
	client := c.Client // c must not be used once it is complete, which without parts is at once
	parts := v.Keys.RouteTo(nil, c, led)
	routing.Gather(c, parts)
	for _, p := range parts {
		p.Call.Client = client
		r.Route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: deadline})
	}
}

// scanLedPartitions continues a scan of the partitions that this node leads, or has led since shortly before the scan
// started.
func (r *Router) scanLedPartitions(v *View, c *command.Call, deadline int64) {
	wall := r.rt.Time.WallMillis()
	at, begins, ok := operations.ParseNodeCursor(c.Args[1], wall)
	if !ok || int(at.Partition) >= v.Map.Count() {
		c.Fail(command.ErrCursor)
		return
	}
	age := time.Duration(wall-at.Start)*time.Millisecond + r.scanGracePeriod()
	since := r.rt.Clock.Monotonic() - age.Nanoseconds()
	// If the scan started before this process, the leadership history is unknown, so scan all partitions.
	all := !begins && at.Start+operations.ScanUnit.Milliseconds() < r.rt.Started.UnixMilli()
	next := func(from uint32) (uint32, bool) {
		for p := from; int(p) < v.Map.Count(); p++ {
			if all || v.Leaders.wasLedSince(p, since) {
				return p, true
			}
		}
		return 0, false
	}
	if begins {
		if at.Partition, ok = next(0); !ok {
			operations.EmptyScan(c)
			return
		}
	}
	owner := at.Partition
	if v.SlotMap.IsMerged(owner) { // its new leader may have been scanned already
		owner = v.SlotMap.CurrentOwner(owner)
	}
	part := operations.ScanPart(c, at, owner, func(after uint32) (uint32, bool) { return next(after + 1) })
	part.Client = c.Client
	v.Keys.StampSplits([]routing.Part{{Partition: owner, Call: part}})
	r.Route(&replica.Request{Call: part, Partition: owner, Deadline: deadline})
}
