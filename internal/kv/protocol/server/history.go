package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
)

// historyNode adds historical reads to a node, using the cluster's backups. It keeps one historical partition at a time, for
// historyCacheTTL after its last use. With tiering, its values go to the volume.
type historyNode struct {
	*node.Node
	cluster.BackupAdmin
	httpapi.Replicator
	open func(cluster.BackupLocation) (bucket.Bucket, error)
	dir  string // scratch space for the archived log

	mu     sync.Mutex
	cached *historicalState // nil if there was no recent read; guarded by mu
}

// historyCacheTTL is how long a historical state stays cached.
const historyCacheTTL = time.Minute

// historicalState is the cluster's state at a point in time. It is guarded by historyNode.mu.
type historicalState struct {
	*restore.PointInTime
	at        cluster.Millis
	partition uint32       // the partition loaded into store
	store     *store.Store // nil until a partition is loaded
	release   func()       // returns the memory that is reserved for store
	usedAt    time.Time
}

// unload drops the loaded partition, if any.
func (s *historicalState) unload() {
	if s.store != nil {
		s.store.CloseFiles()
		s.release()
		s.store, s.release = nil, nil
	}
}

// historyView refers to a historicalState, which is reopened if it has been evicted.
type historyView struct {
	node    *historyNode
	at      cluster.Millis
	slotMap *ring.SlotMap
	layout  ring.Layout
}

// At implements httpapi.HistoryBackend.
func (n *historyNode) At(ctx context.Context, at cluster.Millis) (httpapi.HistoricalView, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p, err := n.openState(ctx, at)
	if err != nil {
		return nil, err
	}
	layout, err := n.layoutOf(ctx, p)
	return historyView{n, at, p.Manifest.SlotMap(), layout}, err
}

// layoutOf returns the database layout of a state. If the archived log may have changed it, that takes loading a partition. The caller
// holds mu.
func (n *historyNode) layoutOf(ctx context.Context, p *historicalState) (ring.Layout, error) {
	m := p.Manifest
	if t, _ := n.Placement(); p.at <= m.Taken || m.ClusterID == t.Map.ClusterID && m.Partitions[0].LayoutChange == t.LayoutChange {
		return m.Databases, nil
	}
	if p.store == nil {
		if err := n.load(ctx, p, 0); err != nil {
			return m.Databases, err
		}
	}
	return p.store.LayoutChange().Or(m.Databases), nil
}

// SlotMap implements httpapi.HistoricalView.
func (v historyView) SlotMap() *ring.SlotMap { return v.slotMap }

// Layout implements httpapi.HistoricalView.
func (v historyView) Layout() ring.Layout { return v.layout }

// WithStore implements httpapi.HistoricalView.
func (v historyView) WithStore(ctx context.Context, partition uint32, fn func(*store.Store)) (err error) {
	v.node.mu.Lock()
	defer v.node.mu.Unlock()
	state, err := v.node.openState(ctx, v.at)
	if err == nil && (state.store == nil || state.partition != partition || state.store.Tiering.Failure() != nil) {
		err = v.node.load(ctx, state, partition)
	}
	if err != nil {
		return err
	}
	defer store.CatchFailure(&err)
	fn(state.store)
	return nil
}

// openState returns the state at a point in time, from the cache if possible. The caller holds mu.
func (n *historyNode) openState(ctx context.Context, at cluster.Millis) (*historicalState, error) {
	if n.cached != nil && n.cached.at == at {
		n.cached.usedAt = time.Now()
		return n.cached, nil
	}
	p, ok := n.Placement()
	if !ok || p.Map.Settings.Backups.Location.URL == "" {
		return nil, errors.New("this cluster has no backup location, so historical reads are not available")
	}
	location := p.Map.Settings.Backups.Location
	b, err := n.open(location)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	clusters := []string{p.Map.ClusterID}
	if r := p.Map.Restore; r != nil && r.Location == location { // earlier history belongs to the cluster it was restored from
		before, _, _ := strings.Cut(r.Backup, "/")
		clusters = append(clusters, before)
	}
	opened, err := restore.At(ctx, b, at, n.dir, clusters...)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	n.dropCached()
	n.cached = &historicalState{PointInTime: opened, at: at, usedAt: time.Now()}
	n.expire(n.cached)
	return n.cached, nil
}

// expire drops a cached state once it has been unused for historyCacheTTL. The caller holds mu.
func (n *historyNode) expire(s *historicalState) {
	if n.cached != s {
		return
	}
	left := historyCacheTTL - time.Since(s.usedAt)
	if left <= 0 {
		n.dropCached()
		return
	}
	time.AfterFunc(left, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.expire(s)
	})
}

// dropCached releases the cached state. The caller holds mu.
func (n *historyNode) dropCached() {
	if n.cached != nil {
		n.cached.unload()
		_ = n.cached.Close() // read-only
		n.cached = nil
	}
}

// load reads a partition. The caller holds mu.
func (n *historyNode) load(ctx context.Context, p *historicalState, partition uint32) error {
	if p.store != nil { // several partitions are needed, so fetch the log once for all
		p.unload()
		all := make([]int, p.Partitions())
		for i := range all {
			all[i] = i
		}
		if err := p.Fetch(ctx, all); err != nil {
			return backup.ProblemOf(err)
		}
	}
	release, err := n.makeRoom(ctx, p, partition)
	if err != nil {
		return err
	}
	s, err := p.Store(ctx, int(partition))
	if err != nil {
		release()
		return backup.ProblemOf(err)
	}
	s.Slots.Set(p.Manifest.SlotMap().Ranges[partition], 0)
	p.store, p.partition, p.release, p.usedAt = s, partition, release, time.Now() // loading can take longer than the TTL
	return nil
}

// makeRoom reserves the memory for loading a partition, and chooses the kind of store for it. It waits for eviction or spilling.
func (n *historyNode) makeRoom(ctx context.Context, p *historicalState, partition uint32) (release func(), err error) {
	s, err := n.Status(ctx)
	if err != nil {
		return nil, err
	}
	lacks := func(resource string, used, limit, needs uint64) error {
		return fmt.Errorf("node %s has %s of free %s, but loading these keys from the backup needs %s: "+
			"restore the backup into a new cluster instead",
			cmp.Or(s.Name, s.Node.Short()), units.Bytes(limit-min(used, limit)), resource, units.Bytes(needs))
	}
	size := &p.Manifest.Partitions[partition]
	whole, keys := size.Bytes+size.Bytes/4, cluster.TieredMemory(size.Keys, size.Bytes)
	space := whole
	if p.at > p.Manifest.Taken {
		space = 2 * size.Bytes // the keys that later splits have moved are copied back
	}
	switch {
	case !s.HasTiering():
		err = lacks("memory", s.MemoryRetained(), s.MemoryLimit, whole)
	case s.Tier.FileBytes+space > s.Tier.FileLimit:
		err = lacks("space for value files", s.Tier.FileBytes, s.Tier.FileLimit, space)
	case s.MemoryRetained()+keys > s.MemoryLimit:
		err = lacks("memory", s.MemoryRetained(), s.MemoryLimit, keys)
	default: // even for a small partition, to which the archived log may add any amount
		p.SetNewStore(n.Tiering().NewSpillingStore)
		return n.Backups().ReserveMemory(ctx, keys)
	}
	if !n.Backups().HasMemoryFor(whole) {
		return nil, err
	}
	p.SetNewStore(nil)
	return n.Backups().ReserveMemory(ctx, whole)
}
