package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// checkMap returns an error if m is malformed.
func checkMap(m *cluster.Map) error {
	switch p := m.Partitions; {
	case m.ClusterID == "" || m.Revision == 0:
		return fmt.Errorf("the cluster map has no cluster ID or revision: %w", cluster.ErrInvalid)
	case p < 1 || p > ring.Slots || p&(p-1) != 0:
		return fmt.Errorf("the cluster map has %d partitions, which is not a power of two up to %d: %w", p, ring.Slots, cluster.ErrInvalid)
	case !m.Databases.IsKnown():
		return fmt.Errorf("the cluster map has database layout %q, which this version does not support: run the same version as the "+
			"other nodes: %w", m.Databases, cluster.ErrInvalid)
	case len(m.Initial) < p || len(m.Initial) > m.Count():
		return fmt.Errorf("the cluster map has %d initial configurations for %d partitions: %w", len(m.Initial), p, cluster.ErrInvalid)
	}
	if err := m.History.Validate(m.Partitions); err != nil {
		return fmt.Errorf("%w: %w", err, cluster.ErrInvalid)
	}
	for p, initial := range m.Initial {
		if err := checkInitial(initial); err != nil && (len(initial) > 0 || p < m.Partitions && !m.MergeOf(uint32(p)).Done) {
			return fmt.Errorf("the initial configuration of partition %d: %w: %w", p, err, cluster.ErrInvalid)
		}
	}
	return nil
}

// checkInitial returns an error if the replicas are not a valid initial Raft configuration.
func checkInitial(initial []cluster.Replica) error {
	if len(initial) == 0 {
		return errors.New("it has no replicas")
	}
	ids, nodes := map[uint64]bool{}, map[cluster.NodeID]bool{}
	for _, r := range initial {
		switch {
		case r.ID == 0 || r.ID > maxInitialID:
			return fmt.Errorf("replica ID %d is not between 1 and %d", r.ID, uint64(maxInitialID))
		case r.Node == "":
			return fmt.Errorf("replica %d has no node", r.ID)
		case ids[r.ID] || nodes[r.Node]:
			return fmt.Errorf("replica %d or its node %s is listed twice", r.ID, r.Node.Short())
		}
		ids[r.ID], nodes[r.Node] = true, true
	}
	return nil
}

// maxInitialID bounds initial replica IDs, to leave space for later ones.
const maxInitialID = 1 << 32

// maxRevisionGap is how far a map's revision may be ahead of the node's. Each change adds one. Without this bound, a
// mistyped revision would make every later map look stale.
const maxRevisionGap = 1 << 32

// checkNextMap returns an error if m is not a plausible successor of the node's current map and replicas.
func (n *Node) checkNextMap(m *cluster.Map) error {
	var have uint64
	if v := n.router.View(); v != nil {
		have = v.Map.Revision
	}
	if m.Revision > have && m.Revision-have > maxRevisionGap {
		return fmt.Errorf("the cluster map has revision %d, too far ahead of this node's revision %d (each change adds one): %w",
			m.Revision, have, cluster.ErrInvalid)
	}
	if len(m.Members) == 0 {
		return fmt.Errorf("the cluster map has no members: %w", cluster.ErrInvalid)
	}
	if m.IsAbandoned(n.id) {
		return nil // none of its former peers need be left
	}
	if m.Member(n.id) != nil {
		return nil // a replica that was removed from its group no longer learns who holds the partition
	}
	members := 0
	for _, r := range n.replicas.All() {
		config := r.Status().Config
		for _, set := range [][]cluster.Replica{config.Voters, config.Outgoing, config.Learners} {
			for _, member := range set {
				if m.Member(member.Node) != nil {
					return nil
				}
				members++
			}
		}
	}
	if members > 0 {
		return fmt.Errorf("the cluster map lists none of the nodes that hold this node's partitions: either it belongs to another "+
			"cluster, or the cluster continued without this node's data, in which case you can wipe this node's volume: %w",
			cluster.ErrInvalid)
	}
	return nil
}

// ClusterMap implements cluster.MapInspector.
func (n *Node) ClusterMap(context.Context) (*cluster.Map, error) {
	m := n.router.Map()
	if m == nil {
		return nil, fmt.Errorf("this node has no cluster map: %w", cluster.ErrNotFound)
	}
	return m.Clone(), nil
}

// PublishMap implements cluster.Admin.
func (n *Node) PublishMap(_ context.Context, m *cluster.Map) error {
	if err := checkMap(m); err != nil {
		return err
	}
	if err := n.lockMap(); err != nil {
		return err
	}
	defer n.mapMu.Unlock()
	have, member := n.router.View(), n.membership.Load()
	switch {
	case member.ClusterID != "" && member.ClusterID != m.ClusterID:
		return fmt.Errorf("this node belongs to cluster %s, but the cluster map is for %s: %w",
			member.ClusterID, m.ClusterID, cluster.ErrWrongCluster)
	case have != nil && m.Revision <= have.Map.Revision && member.Joined:
		return nil
	case have != nil && m.Partitions != have.Map.Partitions:
		return fmt.Errorf("the number of partitions cannot change from %d to %d: %w", have.Map.Partitions, m.Partitions, cluster.ErrInvalid)
	}
	if err := n.checkNextMap(m); err != nil {
		return err
	}
	if have != nil {
		m = mergeMonotonicFields(have.Map, m)
	}
	if !member.Joined && n.restorer.IsNeeded(m) {
		return n.restorer.Begin(m)
	}
	n.users.Expect(m)
	// Record the cluster ID in the log before writing the map file, so that a map file without this record proves that
	// the log was lost (see Open).
	if member.ClusterID == "" {
		if err := n.writeMembership(membership{ClusterID: m.ClusterID}); err != nil {
			return err
		}
	}
	if err := writeJSON(n.fs, n.dir, mapFile, m); err != nil {
		return err
	}
	if !member.Joined {
		if err := n.join(m); err != nil {
			return err
		}
	}
	n.applyMap(m)
	n.logger.Info("cluster map applied", "epoch", m.Epoch, "revision", m.Revision, "members", len(m.Members))
	return nil
}

// lockMap locks mapMu for a change that must be stored, unless the disk is stalled. The coordinator's attempts would then pile up.
func (n *Node) lockMap() error {
	if n.disks.IsStalled() {
		return errors.New("the node's disk does not respond")
	}
	n.mapMu.Lock()
	return nil
}

// mergeMonotonicFields returns a copy of m that keeps the fields of have that must never regress. An older coordinator
// does not know these fields and omits them.
func mergeMonotonicFields(have, m *cluster.Map) *cluster.Map {
	next := *m
	next.BatchFormat = max(have.BatchFormat, m.BatchFormat)
	next.HasUsers = have.HasUsers || m.HasUsers
	if len(m.Abandoned) < len(have.Abandoned) {
		next.Abandoned = have.Abandoned
	}
	next.History = m.History.Clone()
	for i, s := range have.Splits {
		if i == len(next.Splits) {
			next.Splits = append(next.Splits, s)
		}
		next.Splits[i].Done = next.Splits[i].Done || s.Done
	}
	for _, merge := range have.Merges() {
		if merge.Done && !next.MergeOf(merge.Child).Done {
			next.SetMerge(merge)
		}
	}
	next.Databases, next.LayoutChange = have.Databases, have.LayoutChange.Latest(m.LayoutChange)
	if next.Restore == nil || have.Restore != nil && have.Restore.Finished {
		next.Restore = have.Restore
	}
	return &next
}

// join makes the node a cluster member. Its initial replicas are durable in the log before it is marked as joined, so a
// crash in between leaves nothing half-started. It is idempotent.
func (n *Node) join(m *cluster.Map) error {
	var writes []*wal.Write
	first := &cluster.Map{Partitions: m.Partitions} // without the splits and merges since the first map
	for _, s := range m.Splits[:len(m.Initial)-m.Partitions] {
		first.Splits = append(first.Splits, ring.Split{Parent: s.Parent, At: s.At, Done: true})
	}
	for p, initial := range m.Initial {
		for _, rep := range initial {
			if rep.Node != n.id || n.replicas.hasEverHosted(uint32(p)) {
				continue
			}
			w, err := replica.CreateWithState(uint32(p), rep.ID, initial, &replica.InitialState{Shape: replica.InitialShape(first, uint32(p))})
			if err != nil {
				return err
			}
			writes = append(writes, w)
		}
	}
	if err := n.writeAndWait(writes...); err != nil {
		return err
	}
	return n.completeJoin(m, writes, nil)
}

// completeJoin marks the node as joined and starts its initial replicas, which must already be in the log. states holds
// any preloaded stores, by partition.
func (n *Node) completeJoin(m *cluster.Map, writes []*wal.Write, states map[uint32]*store.Store) error {
	if err := n.writeMembership(membership{ClusterID: m.ClusterID, Joined: true}); err != nil {
		return err
	}
	n.router.SetMap(m)
	for _, w := range writes {
		o := n.replicaOptions(w.Partition, w.Replica)
		o.State = states[w.Partition]
		if err := n.startReplica(o, &wal.Replica{
			Replica: w.Replica, Create: w.Create, HardState: *w.HardState, Snapshot: w.Snapshot,
		}); err != nil {
			return err
		}
	}
	n.logger.Info("joined the cluster", "cluster", m.ClusterID, "replicas", len(writes))
	return nil
}

func (n *Node) writeMembership(m membership) error {
	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if err := n.writeAndWait(&wal.Write{Meta: b}); err != nil {
		return err
	}
	n.membership.Store(&m)
	return nil
}

// writeAndWait appends writes to the log and waits until they are durable.
func (n *Node) writeAndWait(ws ...*wal.Write) error {
	if len(ws) == 0 {
		return nil
	}
	done := make(chan struct{})
	ws[len(ws)-1].Done = func() { close(done) }
	n.log.Append(ws...)
	if !n.await(done) {
		return service.ErrStopping
	}
	return nil
}

// applyMap installs m as the current map and updates peers, settings and routing.
func (n *Node) applyMap(m *cluster.Map) {
	n.router.SetMap(m)
	n.fence.setMap(m)
	n.peers.setMap(m)
	n.role.SetMap(m)
	for _, s := range n.replicas.shards {
		s.post(event{fn: func() {
			for _, r := range s.inOrder {
				r.SetSettings(m.Settings)
				r.SetPartitions(uint32(m.Count()))
			}
		}})
	}
	n.log.SetSync(syncOf(m))
	n.transport.SetSnapshotRate(m.Settings.SnapshotBytesPerSecond)
}

// loadMap returns the map on the volume, or nil if there is none.
func (n *Node) loadMap() (*cluster.Map, error) {
	var m cluster.Map
	err := readJSON(n.fs, path.Join(n.dir, mapFile), &m)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	if err := checkMap(&m); err != nil {
		return nil, fmt.Errorf("%s: %w", path.Join(n.dir, mapFile), err)
	}
	return &m, nil
}
