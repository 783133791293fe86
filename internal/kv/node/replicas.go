package node

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// replicaSet holds the replicas on this node and the shards that run them. It implements service.Replicas.
type replicaSet struct {
	shards []*shard
	table  shardTable

	mu              sync.RWMutex
	byPartition     map[uint32]*replica.Replica // guarded by mu
	tombstones      map[uint32]uint64           // smallest allowed replica ID; guarded by mu
	pendingChildren map[uint32]*wal.Replica     // see awaitsParent; guarded by mu
	// lookup is a copy of byPartition, so that commands find their replica without a lock.
	lookup atomic.Pointer[map[uint32]*replica.Replica]
}

var _ service.Replicas = (*replicaSet)(nil)

func newReplicaSet() *replicaSet {
	return &replicaSet{
		byPartition: map[uint32]*replica.Replica{}, tombstones: map[uint32]uint64{}, pendingChildren: map[uint32]*wal.Replica{},
	}
}

func (rs *replicaSet) shardOf(p uint32) *shard { return rs.shards[rs.table.of(p)] }

// assignShard returns the shard for a new replica of p.
func (rs *replicaSet) assignShard(p uint32) *shard {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.table.assign(p, len(rs.shards), func(other uint32) bool { return rs.byPartition[other] == nil && rs.tombstones[other] > 0 })
	return rs.shardOf(p)
}

// add registers a replica and assigns it to its shard.
func (rs *replicaSet) add(r *replica.Replica) {
	rs.mu.Lock()
	rs.byPartition[r.Partition()] = r
	rs.lookup.Store(new(maps.Clone(rs.byPartition)))
	rs.mu.Unlock()
	s := rs.shardOf(r.Partition())
	s.post(event{r: r, fn: func() { s.add(r) }})
}

// remove unregisters the replica of p, and refuses its ID from now on.
func (rs *replicaSet) remove(p uint32, id uint64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.byPartition, p)
	rs.lookup.Store(new(maps.Clone(rs.byPartition)))
	rs.tombstones[p] = id + 1
}

// childrenAwaiting returns the replica IDs, by partition, of the children that wait for parent to replay their split.
func (rs *replicaSet) childrenAwaiting(parent uint32) map[uint32]uint64 {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	children := map[uint32]uint64{}
	for p, rec := range rs.pendingChildren {
		if replica.SplitFrom(rec).Partition == parent {
			children[p] = rec.Replica
		}
	}
	return children
}

// quarantineChildren gives up the replicas that wait for a parent which is gone, so that the coordinator replaces them.
func (rs *replicaSet) quarantineChildren(parent uint32, options func(p uint32, id uint64) replica.Options) {
	children := rs.childrenAwaiting(parent)
	for _, p := range slices.Sorted(maps.Keys(children)) {
		rs.add(replica.NewQuarantined(options(p, children[p]), lostParentReason(parent)))
		rs.mu.Lock()
		delete(rs.pendingChildren, p)
		rs.mu.Unlock()
		rs.quarantineChildren(p, options)
	}
}

// hasEverHosted reports whether this node has, or has ever had, a replica of p.
func (rs *replicaSet) hasEverHosted(p uint32) bool {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.byPartition[p] != nil || rs.tombstones[p] > 0
}

// neverHad reports whether the replica of p with that ID has never existed on this node.
func (rs *replicaSet) neverHad(p uint32, id uint64) bool {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	r := rs.byPartition[p]
	return (r == nil || r.ID() > id) && rs.tombstones[p] <= id && rs.pendingChildren[p] == nil
}

// Get implements service.Replicas.
func (rs *replicaSet) Get(p uint32) *replica.Replica {
	if all := rs.lookup.Load(); all != nil {
		return (*all)[p]
	}
	return nil
}

// All implements service.Replicas.
func (rs *replicaSet) All() []*replica.Replica {
	rs.mu.RLock()
	out := make([]*replica.Replica, 0, len(rs.byPartition))
	for _, r := range rs.byPartition {
		out = append(out, r)
	}
	rs.mu.RUnlock()
	slices.SortFunc(out, func(a, b *replica.Replica) int { return int(a.Partition()) - int(b.Partition()) })
	return out
}

// Post implements service.Replicas.
func (rs *replicaSet) Post(r *replica.Replica, fn func()) {
	rs.shardOf(r.Partition()).post(event{r: r, fn: fn})
}

// PostEach is like Post for several replicas. Those that share a shard are handled in the same round.
func (rs *replicaSet) PostEach(replicas []*replica.Replica, fn func(index int)) {
	byShard := map[*shard][]event{}
	for i, r := range replicas {
		s := rs.shardOf(r.Partition())
		byShard[s] = append(byShard[s], event{r: r, fn: func() { fn(i) }})
	}
	for _, s := range rs.shards {
		if es := byShard[s]; len(es) > 0 {
			s.post(es...)
		}
	}
}

// PostAll runs fn for every replica, on the goroutine that owns it. It does not wait, and does not flush the replicas.
func (rs *replicaSet) PostAll(fn func(*replica.Replica)) {
	for _, s := range rs.shards {
		s.post(event{fn: func() { s.forEach(fn) }})
	}
}

// Visit is like PostAll, but runs on one shard at a time and waits until all are done or the node has stopped.
func (rs *replicaSet) Visit(fn func(*replica.Replica)) {
	for _, s := range rs.shards {
		s.do(func() { s.forEach(fn) })
	}
}

// addChildStatus adds replicas that were created while s was being built, so that a status which shows a split also
// shows the child. Replicas that wait for their parent's log are reported as healthy followers with no data yet.
func (rs *replicaSet) addChildStatus(s *cluster.NodeStatus) {
	isReported := func(p uint32) bool {
		return slices.ContainsFunc(s.Replicas, func(r cluster.ReplicaStatus) bool { return r.Partition == p })
	}
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	for p, r := range rs.byPartition {
		if !isReported(p) {
			s.Replicas = append(s.Replicas, r.Status())
		}
	}
	for p, rec := range rs.pendingChildren {
		if isReported(p) {
			continue
		}
		s.Replicas = append(s.Replicas, cluster.ReplicaStatus{
			Partition: p, ID: rec.Replica, State: cluster.ReplicaRunning, Role: cluster.RoleFollower, Config: replica.CreationConfig(rec.Create),
		})
	}
}
