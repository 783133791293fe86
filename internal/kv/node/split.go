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

// When a partition was split (see replica/split.go), a node hears of the new one from its own replica or from its
// leader. From then on it sends there what has moved. What it had sent to the old partition comes back, and goes
// again by its keys; nothing that came later overtakes it (see waiting.divide).

// SplitPartition implements cluster.Admin.
func (n *Node) SplitPartition(_ context.Context, req cluster.SplitPartition) error {
	if err := n.inCluster(req.ClusterID); err != nil {
		return err
	}
	m := n.view.Load().m
	if i := int(req.Into) - m.Partitions; i < 0 || i >= len(m.Splits) || m.Splits[i].Parent != req.Partition {
		return fmt.Errorf("this node's cluster map has no split of partition %d into %d: %w", req.Partition, req.Into, cluster.ErrConflict)
	}
	if n.view.Load().division.Exists(req.Into) {
		return nil
	}
	return n.onReplica(req.ClusterID, req.Partition, func(r *replica.Replica) error { return r.Split(&req) })
}

// StartOffspring implements replica.Host.
func (s *shard) StartOffspring(p *replica.Offspring) {
	n := s.node
	n.replicasMu.RLock()
	have, smallest, rec := n.replicas[p.Partition], n.tombstones[p.Partition], n.unborn[p.Partition]
	n.replicasMu.RUnlock()
	switch {
	case have != nil || p.ID < smallest: // a start of the node has come by here again
		if have == nil || have.IsStored() {
			s.replicas[p.Parent].Settled(p.Partition)
		}
	case rec != nil:
		n.background(func() { n.startOffspring(p, rec, false) })
	default:
		// It need not wait until that is on stable storage: whatever it promises comes behind it in the log.
		w := p.Create
		n.log.Append(w)
		n.startOffspring(p, &wal.Replica{Replica: p.ID, Create: w.Create, HardState: *w.HardState, Snapshot: w.Snapshot}, true)
	}
}

// startOffspring starts a replica that the log has.
func (n *Node) startOffspring(p *replica.Offspring, rec *wal.Replica, isNew bool) {
	o := n.replicaOptions(p.Partition, p.ID)
	o.State = p.State
	if isNew {
		o.Newborn = p
	}
	if err := n.startReplica(o, rec); err != nil {
		n.logger.Error("failed to start the new partition", "partition", p.Partition, "error", err)
		return
	}
	n.replicasMu.Lock()
	delete(n.unborn, p.Partition)
	n.replicasMu.Unlock()
	if r := n.replica(p.Partition); r != nil {
		n.newborn.add(r, n.clock.Monotonic())
		n.leadershipChanged(r) // it has no leader yet, but now this node knows that it is there
	}
}

// Stored implements replica.Host.
func (s *shard) Stored(r *replica.Replica) { s.node.settleParent(r.Partition()) }

// settleParent tells the partition from which another one was split that it needs the old log no more.
func (n *Node) settleParent(partition uint32) {
	v := n.view.Load()
	if v == nil || int(partition) < v.m.Partitions || int(partition) >= v.m.Count() {
		return
	}
	parent := v.m.Splits[int(partition)-v.m.Partitions].Parent
	if r := n.replica(parent); r != nil {
		n.shardOf(parent).post(event{r: r, fn: func() { r.Settled(partition) }})
	}
}

// awaitsParent tells whether the log's replica of a partition begins with a state that another one's log has, which
// makes it when it comes by there again.
func awaitsParent(rec *wal.Replica, found *wal.Recovery) (waits bool, problem string) {
	from := replica.SplitFrom(rec)
	if from == nil {
		return false, ""
	}
	parent := found.Replicas[from.Partition]
	if _, refused := found.Refused[from.Partition]; refused || parent == nil || parent.Last < from.Index ||
		parent.Snapshot != nil && parent.Snapshot.Index >= from.Index {
		return false, fmt.Sprintf("it was split from partition %d, whose log no longer has the state from before the split", from.Partition)
	}
	return true, ""
}

// recallSplits notes that the entries which have split partitions are committed, which a log may not say yet. So they
// are applied before the leader, whose log may be shorter by now, can send a snapshot instead.
func recallSplits(found *wal.Recovery) {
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

// tellOffspring adds what has come to be while a status was made, so that nobody who sees a partition split misses the
// new one. Replicas that wait for their parents' logs are sound, and know nothing yet.
func (n *Node) tellOffspring(s *cluster.NodeStatus) {
	isTold := func(p uint32) bool {
		return slices.ContainsFunc(s.Replicas, func(r cluster.ReplicaStatus) bool { return r.Partition == p })
	}
	n.replicasMu.RLock()
	defer n.replicasMu.RUnlock()
	for p, r := range n.replicas {
		if !isTold(p) {
			s.Replicas = append(s.Replicas, r.Status())
		}
	}
	for p, rec := range n.unborn {
		if isTold(p) {
			continue
		}
		s.Replicas = append(s.Replicas, cluster.ReplicaStatus{
			Partition: p, ID: rec.Replica, State: cluster.ReplicaRunning, Role: cluster.RoleFollower, Config: replica.BeganAs(rec.Create),
		})
	}
}

// divisionOf returns which partition has which slots, as far as this node knows: a partition is there when the map
// says so, or when somebody has told of it.
func divisionOf(m *cluster.Map, t *routing) *ring.Division {
	splits := make([]ring.Split, len(m.Splits))
	for i, s := range m.Splits {
		splits[i] = ring.Split{Parent: s.Parent, Done: s.Done || t.at(uint32(m.Partitions+i)).news.Load() != nil}
	}
	return ring.Divide(m.Partitions, splits)
}

// divide takes note of partitions that have come to be.
func (n *Node) divide() {
	n.viewMu.Lock()
	defer n.viewMu.Unlock()
	last := n.view.Load()
	if last == nil || len(last.m.Splits) == 0 {
		return
	}
	next := n.newView(last.m, last)
	if n.noteBirths(last, next) {
		n.view.Store(next)
	}
}

// noteBirths has what is under way to partitions arrive before anything new comes to those that were split from them
// since the last view. It tells whether there are any.
func (n *Node) noteBirths(last, next *view) (some bool) {
	for i, s := range next.m.Splits {
		child := uint32(next.m.Partitions + i)
		if !next.division.Exists(child) || int(child) < last.m.Count() && last.division.Exists(child) {
			continue
		}
		some = true
		n.waiting.divide(s.Parent, child)
		n.background(func() { n.tryAgain(s.Parent) })
	}
	return some
}

// learn takes over news of a leader.
func (n *Node) learn(v *view, news cluster.Leadership, local bool) {
	if !v.routing.learn(news, local) {
		return
	}
	n.newLeaders.Store(true)
	if int(news.Partition) >= v.m.Partitions && int(news.Partition) < v.m.Count() && !v.division.Exists(news.Partition) {
		n.divide()
	}
}

// isOutdated tells whether the partition of a call has been split since it was routed.
func (v *view) isOutdated(c *replica.Request) bool {
	return v.router.Division != nil && c.Call.Spec.CountsSplits() && c.Call.Splits != v.division.Times[c.Partition]
}

// placeWait notes where the keys of a call are that may wait, and tells whether that is one partition.
func (v *view) placeWait(c *replica.Request) bool {
	if v.router.Division == nil {
		return true
	}
	keys := c.Call.Spec.KeyArgs(c.Call.Args)
	place := func(i int) uint32 { return v.router.Partition(v.router.Slot(c.Call.Args[keys[i].Index])) }
	c.Partition = place(0)
	c.Call.Splits = v.division.Times[c.Partition]
	for i := range keys {
		if place(i) != c.Partition {
			return false
		}
	}
	return true
}

// goesElsewhere sends a call on its way whose partition has been split since it was routed, if it is about more
// than one partition now. Otherwise it only notes which one that is.
func (n *Node) goesElsewhere(v *view, c *replica.Request) bool {
	if !v.isOutdated(c) {
		return false
	}
	if c.Call.Spec.Scope == command.Partitions {
		parts := v.router.RouteTo(nil, c.Call, v.division.Since(c.Partition, c.Call.Splits))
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
	case c.MayHaveHappened():
		n.failUnknown(c) // the new partition does not know what the old one did
		return true
	case len(parts) == 1 && parts[0].Call == c.Call && parts[0].Partition != command.Several:
		c.Partition, c.Sent = parts[0].Partition, nil
		return false
	}
	if len(parts) > 0 {
		b := batch{node: n, now: n.clock.Monotonic(), coming: 1}
		n.start(v, &b, c.Call, c.Deadline)
		b.send()
	}
	return true
}
