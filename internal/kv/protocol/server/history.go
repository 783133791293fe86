package server

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// historyNode adds historical reads to a node, using the cluster's backups. It keeps one historical partition at a time, for
// historyCacheTTL after its last use. What exceeds a share of the memory budget goes to temporary files.
type historyNode struct {
	*node.Node
	cluster.BackupAdmin
	httpapi.Replicator
	open func(cluster.BackupLocation) (bucket.Bucket, error)
	name string // of the node
	dir  string // for the temporary files

	mu     sync.Mutex
	cached *historicalState // nil if there was no recent read; guarded by mu
}

// historyCacheTTL is how long a historical state stays cached.
const historyCacheTTL = time.Minute

// historicalState is the cluster's state at a point in time. It is guarded by historyNode.mu.
type historicalState struct {
	*restore.PointInTime
	at     cluster.Millis
	usedAt time.Time
	room   historyRoom
	swap   *store.Swap

	store     *store.Store // nil until a partition is loaded
	partition uint32
	prefix    string // store has at least the keys whose names begin with it
}

// has reports whether the keys with a prefix are loaded.
func (s *historicalState) has(partition uint32, prefix string) bool {
	return s.store != nil && s.partition == partition && strings.HasPrefix(prefix, s.prefix)
}

// load reads the keys of a partition that have a prefix, and possibly others. After an error, the state must be closed.
func (s *historicalState) load(ctx context.Context, partition uint32, prefix string) error {
	tooLarge := s.room.check(&s.Manifest.Partitions[partition])
	switch {
	case s.HasLog():
		prefix = ""
	case s.store != nil && tooLarge == nil: // a client that reads key after key must not cause a download for each
		for !strings.HasPrefix(s.prefix, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	if prefix == "" && tooLarge != nil {
		return tooLarge
	}
	if s.store != nil { // several partitions may be needed, so fetch the log once for all
		s.store.CloseFiles()
		s.store = nil
		all := make([]int, s.Partitions())
		for i := range all {
			all[i] = i
		}
		if err := s.Fetch(ctx, all); err != nil {
			return backup.ProblemOf(err)
		}
	}
	s.room.ctx = ctx
	wanted := []byte(prefix)
	loaded, err := s.StoreWith(ctx, int(partition), func(key []byte) bool {
		_, name := ring.ParseStoredKey(key)
		return bytes.HasPrefix(name, wanted)
	})
	if err == nil {
		err = s.swap.Pass() // settles the memory that stays reserved
	}
	if err != nil {
		return backup.ProblemOf(err)
	}
	loaded.Slots.Set(s.Manifest.SlotMap().Ranges[partition], 0)
	s.store = loaded
	s.partition, s.prefix = partition, prefix
	s.usedAt = time.Now() // loading can take longer than the TTL
	return nil
}

func (s *historicalState) close() {
	_ = s.Close() // read-only
	s.swap.Close()
	s.store = nil
	s.room.memory.Close()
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
	t, _ := n.Placement()
	if !p.HasLog() || (m.ClusterID == t.Map.ClusterID && m.Partitions[0].LayoutChange == t.LayoutChange) {
		return m.Databases, nil
	}
	if p.store == nil {
		if err := n.load(ctx, p, 0, ""); err != nil {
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
func (v historyView) WithStore(ctx context.Context, partition uint32, prefix string, fn func(*store.Store)) error {
	v.node.mu.Lock()
	defer v.node.mu.Unlock()
	state, err := v.node.openState(ctx, v.at)
	if err == nil && !state.has(partition, prefix) {
		err = v.node.load(ctx, state, partition, prefix)
	}
	if err != nil {
		return err
	}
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
	s := &historicalState{PointInTime: opened, at: at, usedAt: time.Now(), room: historyRoom{node: n.name, scratch: n.Scratch()}}
	s.room.memory.Init(n.Budget(), budget.Backups)
	s.swap = store.NewSwap(n.dir, &s.room)
	s.SetNewStore(s.swap.NewStore)
	n.cached = s
	n.expire(s)
	return s, nil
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
		n.cached.close()
		n.cached = nil
	}
}

// load loads keys into the cached state, and drops that if it fails. The caller holds mu.
func (n *historyNode) load(ctx context.Context, s *historicalState, partition uint32, prefix string) error {
	err := s.load(ctx, partition, prefix)
	if err != nil {
		n.dropCached()
	}
	return err
}
