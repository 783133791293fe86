package node

import (
	"context"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// SplitPartition implements cluster.Admin.
func (n *Node) SplitPartition(_ context.Context, req cluster.SplitPartition) error {
	if err := n.router.CheckClusterID(req.ClusterID); err != nil {
		return err
	}
	m := n.router.View().Map
	if i := int(req.Into) - m.Partitions; i < 0 || i >= len(m.Splits) || m.Splits[i].Parent != req.Partition {
		return fmt.Errorf("this node's cluster map has no split of partition %d into %d: %w", req.Partition, req.Into, cluster.ErrConflict)
	}
	if d := n.router.View().SlotMap; d.Exists(req.Into) || d.IsMerged(req.Into) {
		return nil
	}
	return n.withReplica(req.ClusterID, req.Partition, func(r *replica.Replica) error { return r.Split(&req) })
}

// StartChild implements replica.Host.
func (s *shard) StartChild(p *replica.Child) {
	n := s.node
	n.replicas.mu.RLock()
	have, smallest, rec := n.replicas.byPartition[p.Partition], n.replicas.tombstones[p.Partition], n.replicas.pendingChildren[p.Partition]
	n.replicas.mu.RUnlock()
	switch {
	case have != nil || p.ID < smallest: // the split entry is being replayed after a restart
		if p.State.CloseFiles(); have == nil || have.HasSnapshotFile() {
			s.replicas[p.Parent].ReleaseChild(p.Partition)
		}
	case rec != nil:
		n.rt.Background(func() { n.startChild(p, rec, false) })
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
	n.replicas.mu.Lock()
	delete(n.replicas.pendingChildren, p.Partition)
	n.replicas.mu.Unlock()
	if r := n.replica(p.Partition); r != nil {
		n.compactor.newChildren.add(r, n.clock.Monotonic())
		n.leadershipChanged(r) // no leader yet, but routing must learn that the partition exists
	}
}

// SnapshotStored implements replica.Host.
func (s *shard) SnapshotStored(r *replica.Replica) { s.node.releaseParentLog(r.Partition()) }

// releaseParentLog tells the parent of a child partition that it no longer has to retain its log for the child.
func (n *Node) releaseParentLog(partition uint32) {
	v := n.router.View()
	if v == nil || int(partition) < v.Map.Partitions || int(partition) >= v.Map.Count() {
		return
	}
	parent := v.Map.Splits[int(partition)-v.Map.Partitions].Parent
	if r := n.replica(parent); r != nil {
		n.replicas.Post(r, func() { r.ReleaseChild(partition) })
	}
}

// awaitsParent reports whether a recovered replica gets its initial state from its parent, when the parent replays the
// split entry. If the parent's log can no longer provide that state, problem says so.
func awaitsParent(child uint32, found *wal.Recovery) (waits bool, problem string) {
	from := replica.SplitFrom(found.Replicas[child])
	if from == nil {
		return false, ""
	}
	parent := found.Replicas[from.Partition]
	if _, refused := found.Quarantined[from.Partition]; refused || parent == nil || parent.Last < from.Index ||
		parent.Snapshot != nil && parent.Snapshot.Index >= from.Index {
		return false, lostParentReason(from.Partition)
	}
	if from.Partition < child { // which ends the recursion, even in a damaged log
		if _, problem := awaitsParent(from.Partition, found); problem != "" {
			return false, fmt.Sprintf("it was split from partition %d, which has lost its initial state too", from.Partition)
		}
	}
	return true, ""
}

func lostParentReason(parent uint32) string {
	return fmt.Sprintf("it was split from partition %d, whose log no longer has the state from before the split", parent)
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
