package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/walltime"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

var _ cluster.Admin = (*Node)(nil)

// Status implements cluster.Admin.
func (n *Node) Status(context.Context) (*cluster.NodeStatus, error) {
	s := &cluster.NodeStatus{
		Node: n.id, Name: n.opts.Name, ClusterID: n.membership.Load().ClusterID, Version: n.opts.Version,
		Started: cluster.MillisOf(n.rt.Started), Zone: n.opts.Zone,
		PeerAddress: n.opts.PeerAddress, RESPAddress: n.opts.RESPAddress,
		RESPTLSAddress: n.opts.RESPTLSAddress, SentinelAddress: n.opts.SentinelAddress,
		ClusterAddress: n.opts.ClusterAddress, ClusterTLSAddress: n.opts.ClusterTLSAddress, OutsideAddress: n.opts.OutsideAddress,
		HTTPAddress: n.opts.HTTPAddress, MetricsAddress: n.opts.MetricsAddress,
		MemoryUsed: uint64(n.admission.ledger.Usage().Live), MemoryLimit: n.MemoryLimit(),
		MemoryEvictable: uint64(n.admission.ledger.Usage().Evictable), Tier: n.tiering.Status(),
		HasEvictionPolicy: n.admission.ledger.HasEvictionPolicy(),
		Draining:          n.draining.Load(), BatchFormat: formats.Latest, UsersRevision: n.Users().Revision(),
		RequiresLogin: n.opts.RequireLogin, Load: n.keyStats.CurrentLoad(n.clock.Monotonic()), MultiSlot: n.multiSlotTraffic(),
	}
	if v := n.router.View(); v != nil {
		s.Epoch, s.Revision, s.LayoutChange, s.LayoutAttempt = v.Map.Epoch, v.Map.Revision, v.Layout, n.layoutChanger.Attempt()
	}
	n.addRestoreStatus(s)
	s.Lockout, s.AccessMode = n.Users().Lockout(), n.Users().Mode()
	s.ProtectedMode, s.HasLocalPeerPort, s.ServesLoopback = !n.opts.ProtectedMode.Off, n.opts.HasLocalPeerPort, n.opts.ServesLoopback
	s.Standby, s.FormatLimit, s.Unreachable = n.role.Status(), n.role.FormatLimit(), n.peers.unreachable()
	s.Flapping, s.Stranded = n.peers.flapping(), n.txns.StrandedLocks()
	if n.opts.PeerTLS != nil {
		s.PeerTLS = n.opts.PeerTLS()
	}
	usage := n.log.Usage()
	s.DiskTotal, s.DiskFree, s.LogBytes = usage.Total, usage.Free, uint64(usage.Log)
	s.Disk, s.CPUWaitMillis = n.disks.Status(), n.cpuWait.Wait().Milliseconds()
	s.CPUCondition = n.cpuWait.Condition(n.clock.Monotonic())
	storage := n.admission.ledger.Storage(n.clock.Monotonic())
	s.DiskData, s.DiskDataLimit = uint64(storage.Used), uint64(max(storage.Limit, 0))
	if advice := n.diskProblem(); advice != "" {
		s.Problems = append(s.Problems, fmt.Sprintf("%s (%d of %d MiB free): writes are refused; %s",
			cluster.DiskFullPrefix, usage.Free>>20, usage.Total>>20, advice))
	}
	if problem := n.admission.absentProblem(); problem != "" {
		s.Problems = append(s.Problems, problem)
	}
	s.Clock = n.time.Status()
	s.Problems = append(s.Problems, walltime.Problems(s.Clock)...)
	s.Origin, s.Problems = n.origin.Status(), append(s.Problems, n.duplicateProblems()...)
	load := n.cpuLoad.Load(n.clock.Monotonic())
	s.Shards, s.IdleCPUs = len(load.ShardPercent), load.IdleCPUs
	var outdated []cluster.ReplicaStatus
	for _, r := range n.replicas.All() {
		rs := r.Status()
		rs.ShardPercent = load.ShardPercent[n.replicas.table.of(rs.Partition)]
		n.indexes.AddReplicaStatus(&rs, r.State())
		s.Replicas = append(s.Replicas, rs)
		switch {
		case rs.State == cluster.ReplicaQuarantined:
			s.Problems = append(s.Problems, rs.QuarantineProblem())
		case rs.Unsupported != "":
			outdated = append(outdated, rs)
		case rs.UnverifiedTail && rs.Leader == 0:
			s.Problems = append(s.Problems, fmt.Sprintf("the replica of partition %d may be missing its latest writes, and will not vote "+
				"until all other replicas have responded", rs.Partition))
		}
	}
	n.indexes.AddNodeStatus(s)
	n.replicas.addChildStatus(s)
	slices.SortFunc(s.Replicas, func(a, b cluster.ReplicaStatus) int { return cmp.Compare(a.Partition, b.Partition) })
	if len(outdated) > 0 {
		s.Problems = append(s.Problems, fmt.Sprintf("kvnode %s is too old for the log of partition %d and %d more: upgrade it to at "+
			"least the version of the other nodes; the replicas are intact and will then resume (%s)",
			n.opts.Version, outdated[0].Partition, len(outdated)-1, outdated[0].Unsupported))
	}
	return s, nil
}

// CreateReplica implements cluster.Admin.
func (n *Node) CreateReplica(_ context.Context, req cluster.CreateReplica) error {
	if err := n.router.CheckClusterID(req.ClusterID); err != nil {
		return err
	}
	if req.ID == 0 || req.ID > cluster.MaxReplicaID || int(req.Partition) >= n.router.View().Map.Count() {
		return fmt.Errorf("partition %d (of %d) or replica ID %d (1 to %d) is out of range: %w",
			req.Partition, n.router.View().Map.Count(), req.ID, uint64(cluster.MaxReplicaID), cluster.ErrInvalid)
	}
	if err := n.lockMap(); err != nil {
		return err
	}
	defer n.mapMu.Unlock()
	n.replicas.mu.RLock()
	have, smallest := n.replicas.byPartition[req.Partition], n.replicas.tombstones[req.Partition]
	pending := n.replicas.pendingChildren[req.Partition]
	n.replicas.mu.RUnlock()
	switch {
	case pending != nil:
		return fmt.Errorf("partition %d: replica %d is waiting for a pending split: %w", req.Partition, pending.Replica, cluster.ErrConflict)
	case have != nil && have.ID() == req.ID:
		return nil
	case have != nil:
		return fmt.Errorf("partition %d: replica %d is still on this node: %w", req.Partition, have.ID(), cluster.ErrConflict)
	case req.ID < smallest:
		return fmt.Errorf("partition %d: replica ID %d was already used on this node (the next is %d): %w",
			req.Partition, req.ID, smallest, cluster.ErrConflict)
	}
	w, err := replica.Create(req.Partition, req.ID, nil)
	if err != nil {
		return err
	}
	if err := n.writeAndWait(w); err != nil {
		return err
	}
	return n.startReplica(n.replicaOptions(req.Partition, req.ID), &wal.Replica{Replica: req.ID, Create: w.Create})
}

// withReplica runs fn on the shard goroutine that owns the local replica of partition p.
func (n *Node) withReplica(clusterID string, p uint32, fn func(*replica.Replica) error) error {
	if err := n.router.CheckClusterID(clusterID); err != nil {
		return err
	}
	r := n.replica(p)
	if r == nil {
		return fmt.Errorf("partition %d: %w", p, cluster.ErrNotFound)
	}
	var err error
	s := n.replicas.shardOf(p)
	if !s.do(func() { err = fn(r); s.touch(r) }) {
		return service.ErrStopping
	}
	return err
}

// ChangeConfig implements cluster.Admin.
func (n *Node) ChangeConfig(_ context.Context, req cluster.ChangeConfig) error {
	return n.withReplica(req.ClusterID, req.Partition, func(r *replica.Replica) error { return r.ChangeConfig(&req) })
}

// TransferLeader implements cluster.Admin.
func (n *Node) TransferLeader(_ context.Context, req cluster.TransferLeader) error {
	return n.withReplica(req.ClusterID, req.Partition, func(r *replica.Replica) error { return r.TransferLeader(req.To) })
}

// RemoveReplica implements cluster.Admin. The tombstone is on stable storage
// before the replica is forgotten.
func (n *Node) RemoveReplica(ctx context.Context, req cluster.RemoveReplica) error {
	if err := n.router.CheckClusterID(req.ClusterID); err != nil {
		return err
	}
	if err := n.archiver.AwaitRelease(ctx, req.Partition); err != nil {
		return err
	}
	if err := n.role.AwaitRelease(ctx, req.Partition); err != nil {
		return err
	}
	if err := n.lockMap(); err != nil {
		return err
	}
	defer n.mapMu.Unlock()
	r := n.replica(req.Partition)
	if r == nil {
		n.replicas.mu.RLock()
		defer n.replicas.mu.RUnlock()
		if n.replicas.pendingChildren[req.Partition] != nil {
			return fmt.Errorf("partition %d: its replica is waiting for a pending split: %w", req.Partition, cluster.ErrConflict)
		}
		return nil
	}
	if r.ID() != req.ID {
		return fmt.Errorf("partition %d: this node has replica %d, not %d: %w", req.Partition, r.ID(), req.ID, cluster.ErrConflict)
	}
	if err := checkNotMember(r, req.ConfIndex); err != nil {
		return err
	}
	s := n.replicas.shardOf(req.Partition)
	mustReplaySplit := r.Status().State != cluster.ReplicaQuarantined && len(n.replicas.childrenAwaiting(req.Partition)) > 0
	retainedForChild := false
	s.do(func() {
		if retainedForChild = mustReplaySplit || r.HasPendingChildren(); retainedForChild {
			return
		}
		r.Flush()
		r.Close()
		s.remove(r)
	})
	if retainedForChild {
		return fmt.Errorf("partition %d: a partition split from it has yet to write its first snapshot: %w", req.Partition, cluster.ErrConflict)
	}
	if err := n.writeAndWait(&wal.Write{Partition: req.Partition, Replica: req.ID, Tombstone: req.ID + 1}); err != nil {
		return err
	}
	n.replicas.remove(req.Partition, req.ID)
	n.releaseParentLog(req.Partition)
	n.replicas.quarantineChildren(req.Partition, n.replicaOptions)
	n.admission.ledger.Remove(req.Partition)
	r.ReleaseFiles()
	n.logger.Info("replica removed", "partition", req.Partition, "replica", req.ID)
	return nil
}

// checkNotMember returns an error if r is a member of a configuration later than the one that removed it, whose index
// is removedAt. An index of 0 means unknown and skips the check.
func checkNotMember(r *replica.Replica, removedAt uint64) error {
	if config := r.Status().Config; removedAt != 0 && config.Index > removedAt && config.Has(r.ID()) {
		return fmt.Errorf("partition %d: replica %d was removed in configuration %d, but is a member of the later configuration %d on "+
			"this node: %w",
			r.Partition(), r.ID(), removedAt, config.Index, cluster.ErrConflict)
	}
	return nil
}

// ForceSoleVoter implements cluster.Admin.
func (n *Node) ForceSoleVoter(_ context.Context, req cluster.SoleVoter) error {
	n.logger.Warn("received a request to make a replica the only voter", "partition", req.Partition, "replica", req.ID)
	return n.withReplica(req.ClusterID, req.Partition, func(r *replica.Replica) error { return r.ForceSoleVoter(&req) })
}

// ClusterSettings returns the cluster settings that this node has applied.
func (n *Node) ClusterSettings() cluster.Settings {
	if v := n.router.View(); v != nil {
		return v.Map.Settings
	}
	return cluster.DefaultSettings()
}

// Format returns the latest batch format that all nodes support, or 0 before the node has joined a cluster.
func (n *Node) Format() int {
	if v := n.router.View(); v != nil {
		return v.Map.Format()
	}
	return 0
}

// MemoryLimit returns the memory limit for data in bytes; 0 means no limit.
func (n *Node) MemoryLimit() uint64 { return uint64(n.admission.ledger.Usage().Limit) }

// MemoryPeak returns the peak memory use of the data since the node started.
func (n *Node) MemoryPeak() uint64 { return uint64(n.admission.ledger.Usage().Peak) }

// HintAddresses implements cluster.Admin.
func (n *Node) HintAddresses(_ context.Context, req cluster.HintAddresses) error {
	if err := n.router.CheckClusterID(req.ClusterID); err != nil {
		return err
	}
	return n.peers.applyHints(req.Peers)
}
