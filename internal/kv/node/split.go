package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// After a split (see replica/split.go), a node learns of the child partition from its own replica or from the child's
// leader, and routes the moved slots there. Calls already sent to the parent are rejected and routed again by key.
// Later calls cannot overtake them; see writeOrder.fenceSplit.

// SplitPartition implements cluster.Admin.
func (n *Node) SplitPartition(_ context.Context, req cluster.SplitPartition) error {
	if err := n.checkClusterID(req.ClusterID); err != nil {
		return err
	}
	m := n.view.Load().m
	if i := int(req.Into) - m.Partitions; i < 0 || i >= len(m.Splits) || m.Splits[i].Parent != req.Partition {
		return fmt.Errorf("this node's cluster map has no split of partition %d into %d: %w", req.Partition, req.Into, cluster.ErrConflict)
	}
	if n.view.Load().division.Exists(req.Into) {
		return nil
	}
	return n.withReplica(req.ClusterID, req.Partition, func(r *replica.Replica) error { return r.Split(&req) })
}

// StartChild implements replica.Host.
func (s *shard) StartChild(p *replica.Child) {
	n := s.node
	n.replicasMu.RLock()
	have, smallest, rec := n.replicas[p.Partition], n.tombstones[p.Partition], n.pendingChildren[p.Partition]
	n.replicasMu.RUnlock()
	switch {
	case have != nil || p.ID < smallest: // the split entry is being replayed after a restart
		if have == nil || have.HasSnapshotFile() {
			s.replicas[p.Parent].ReleaseChild(p.Partition)
		}
	case rec != nil:
		n.background(func() { n.startChild(p, rec, false) })
	default:
		// There is no need to wait for durability: anything that the replica promises follows this record in the log.
		w := p.Create
		n.log.Append(w)
		n.startChild(p, &wal.Replica{Replica: p.ID, Create: w.Create, HardState: *w.HardState, Snapshot: w.Snapshot}, true)
	}
}

// startChild starts a child replica whose creation record is in the log.
func (n *Node) startChild(p *replica.Child, rec *wal.Replica, isNew bool) {
	o := n.replicaOptions(p.Partition, p.ID)
	o.State = p.State
	if isNew {
		o.Child = p
	}
	if err := n.startReplica(o, rec); err != nil {
		n.logger.Error("failed to start the new partition", "partition", p.Partition, "error", err)
		return
	}
	n.replicasMu.Lock()
	delete(n.pendingChildren, p.Partition)
	n.replicasMu.Unlock()
	if r := n.replica(p.Partition); r != nil {
		n.newChildren.add(r, n.clock.Monotonic())
		n.leadershipChanged(r) // no leader yet, but routing must learn that the partition exists
	}
}

// SnapshotStored implements replica.Host.
func (s *shard) SnapshotStored(r *replica.Replica) { s.node.releaseParentLog(r.Partition()) }

// releaseParentLog tells the parent of a child partition that it no longer has to retain its log for the child.
func (n *Node) releaseParentLog(partition uint32) {
	v := n.view.Load()
	if v == nil || int(partition) < v.m.Partitions || int(partition) >= v.m.Count() {
		return
	}
	parent := v.m.Splits[int(partition)-v.m.Partitions].Parent
	if r := n.replica(parent); r != nil {
		n.shardOf(parent).post(event{r: r, fn: func() { r.ReleaseChild(partition) }})
	}
}

// awaitsParent reports whether a recovered replica gets its initial state from its parent, when the parent replays the
// split entry. If the parent's log can no longer provide that state, problem says so.
func awaitsParent(rec *wal.Replica, found *wal.Recovery) (waits bool, problem string) {
	from := replica.SplitFrom(rec)
	if from == nil {
		return false, ""
	}
	parent := found.Replicas[from.Partition]
	if _, refused := found.Quarantined[from.Partition]; refused || parent == nil || parent.Last < from.Index ||
		parent.Snapshot != nil && parent.Snapshot.Index >= from.Index {
		return false, fmt.Sprintf("it was split from partition %d, whose log no longer has the state from before the split", from.Partition)
	}
	return true, ""
}

// markSplitsCommitted raises each parent's commit index to its split entry, as the stored index may lag. The split is
// then applied before the leader, which may have truncated its log, can send a snapshot instead.
func markSplitsCommitted(found *wal.Recovery) {
	for _, rec := range found.Replicas {
		from := replica.SplitFrom(rec)
		if from == nil {
			continue
		}
		if parent := found.Replicas[from.Partition]; parent != nil && parent.Last >= from.Index {
			parent.HardState.Commit = max(parent.HardState.Commit, from.Index)
		}
	}
}

// addChildStatus adds replicas that were created while s was being built, so that a status which shows a split also
// shows the child. Replicas that wait for their parent's log are reported as healthy followers with no data yet.
func (n *Node) addChildStatus(s *cluster.NodeStatus) {
	isReported := func(p uint32) bool {
		return slices.ContainsFunc(s.Replicas, func(r cluster.ReplicaStatus) bool { return r.Partition == p })
	}
	n.replicasMu.RLock()
	defer n.replicasMu.RUnlock()
	for p, r := range n.replicas {
		if !isReported(p) {
			s.Replicas = append(s.Replicas, r.Status())
		}
	}
	for p, rec := range n.pendingChildren {
		if isReported(p) {
			continue
		}
		s.Replicas = append(s.Replicas, cluster.ReplicaStatus{
			Partition: p, ID: rec.Replica, State: cluster.ReplicaRunning, Role: cluster.RoleFollower, Config: replica.CreationConfig(rec.Create),
		})
	}
}

// divisionOf returns the assignment of slots to partitions as known to this node. A child partition exists once the map
// marks its split as done or the routing table has heard of it.
func divisionOf(m *cluster.Map, t *routing) *ring.SlotMap {
	splits := make([]ring.Split, len(m.Splits))
	for i, s := range m.Splits {
		splits[i] = ring.Split{Parent: s.Parent, Done: s.Done || t.at(uint32(m.Partitions+i)).leadership.Load() != nil}
	}
	return ring.NewSlotMap(m.Partitions, splits)
}

// refreshDivision updates the view with newly discovered child partitions.
func (n *Node) refreshDivision() {
	n.viewMu.Lock()
	defer n.viewMu.Unlock()
	last := n.view.Load()
	if last == nil || len(last.m.Splits) == 0 {
		return
	}
	next := n.newView(last.m, last)
	if n.fenceNewSplits(last, next) {
		n.view.Store(next)
	}
}

// fenceNewSplits makes new writes to each child created since the last view wait for the writes in flight to its
// parent. It reports whether there are any new children.
func (n *Node) fenceNewSplits(last, next *view) (some bool) {
	for i, s := range next.m.Splits {
		child := uint32(next.m.Partitions + i)
		if !next.division.Exists(child) || int(child) < last.m.Count() && last.division.Exists(child) {
			continue
		}
		some = true
		n.writeOrder.fenceSplit(s.Parent, child)
		n.background(func() { n.retryQueued(s.Parent) })
	}
	return some
}

// updateLeader applies a leadership update, which may also reveal a new partition.
func (n *Node) updateLeader(v *view, news cluster.Leadership, local bool) {
	if !v.routing.update(news, local) {
		return
	}
	n.leadersChanged.Store(true)
	if int(news.Partition) >= v.m.Partitions && int(news.Partition) < v.m.Count() && !v.division.Exists(news.Partition) {
		n.refreshDivision()
	}
}

// isStaleRoute reports whether the call's partition has been split since the call was routed.
func (v *view) isStaleRoute(c *replica.Request) bool {
	return v.router.Division != nil && c.Call.Spec.ChecksSplits() && c.Call.Splits != v.division.SplitCounts[c.Partition]
}

// routeWait updates the partition of a blocking call, and reports whether all its keys are still in one partition.
func (v *view) routeWait(c *replica.Request) bool {
	if v.router.Division == nil {
		return true
	}
	keys := c.Call.Spec.KeyArgs(c.Call.Args)
	place := func(i int) uint32 { return v.router.Partition(v.router.Slot(c.Call.Args[keys[i].Index])) }
	c.Partition = place(0)
	c.Call.Splits = v.division.SplitCounts[c.Partition]
	for i := range keys {
		if place(i) != c.Partition {
			return false
		}
	}
	return true
}

// rerouteAfterSplit handles a call whose partition has been split since it was routed. If the call still maps to one
// partition, it updates c.Partition and returns false. It returns true if it has restarted or failed the call.
func (n *Node) rerouteAfterSplit(v *view, c *replica.Request) bool {
	if !v.isStaleRoute(c) {
		return false
	}
	if c.Call.Spec.Scope == command.Partitions {
		parts := v.router.RouteTo(nil, c.Call, v.division.Successors(c.Partition, c.Call.Splits))
		command.Gather(c.Call, parts)
		for _, p := range parts {
			p.Call.Client = c.Call.Client
			n.route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: c.Deadline})
		}
		return true
	}
	var room [4]command.Part
	parts := v.router.Route(room[:0], c.Call)
	stays := len(parts) == 1 && parts[0].Call == c.Call && parts[0].Partition == c.Partition
	switch {
	case stays:
		return false
	case c.MayHaveExecuted():
		n.failUnknown(c) // the child cannot deduplicate against the parent
		return true
	case len(parts) == 1 && parts[0].Call == c.Call && parts[0].Partition != command.MultiPartition:
		c.Partition, c.Forwarding = parts[0].Partition, nil
		return false
	}
	if len(parts) > 0 {
		b := batch{node: n, now: n.clock.Monotonic(), remaining: 1}
		n.start(v, &b, c.Call, c.Deadline)
		b.send()
	}
	return true
}
