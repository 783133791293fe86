package kvnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/httpapi"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/units"
)

// historyNode adds historical reads to a node, using the cluster's backups. It keeps one historical partition in memory
// at a time, for historyCacheTTL after its last use.
type historyNode struct {
	*node.Node
	cluster.BackupAdmin
	open func(cluster.BackupDestination) (bucket.Bucket, error)
	dir  string // scratch space for the archived log

	mu     sync.Mutex
	cached *historicalState // nil if there was no recent read; guarded by mu
}

// historyCacheTTL is how long a historical state stays cached.
const historyCacheTTL = time.Minute

// historicalState is the cluster's state at a point in time. It is guarded by historyNode.mu.
type historicalState struct {
	*backup.PointInTime
	at        cluster.Millis
	partition uint32       // the partition loaded into store
	store     *store.Store // nil until a partition is loaded
	expire    *time.Timer
}

// historyView refers to a historicalState, which is reopened if it has been evicted.
type historyView struct {
	node     *historyNode
	at       cluster.Millis
	division *ring.SlotMap
	layout   ring.Layout
}

// At implements httpapi.HistoryBackend.
func (w *historyNode) At(ctx context.Context, at cluster.Millis) (httpapi.HistoricalView, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, err := w.openState(ctx, at)
	if err != nil {
		return nil, err
	}
	return historyView{w, at, p.Manifest.Division(), p.Manifest.Databases}, nil
}

// Division implements httpapi.Past.
func (p historyView) Division() *ring.SlotMap { return p.division }

// Layout implements httpapi.Past.
func (p historyView) Layout() ring.Layout { return p.layout }

// WithStore implements httpapi.Past.
func (p historyView) WithStore(ctx context.Context, partition uint32, fn func(*store.Store)) error {
	p.node.mu.Lock()
	defer p.node.mu.Unlock()
	state, err := p.node.openState(ctx, p.at)
	if err == nil && (state.store == nil || state.partition != partition) {
		err = p.node.load(ctx, state, partition)
	}
	if err != nil {
		return err
	}
	fn(state.store)
	return nil
}

// openState returns the state at a point in time, from the cache if possible. The caller holds mu.
func (w *historyNode) openState(ctx context.Context, at cluster.Millis) (*historicalState, error) {
	if w.cached != nil && w.cached.at == at {
		w.cached.expire.Reset(historyCacheTTL)
		return w.cached, nil
	}
	p, ok := w.Placement()
	if !ok || p.Map.Settings.Backups.Place.URL == "" {
		return nil, errors.New("this cluster has no backup location, so historical reads are not available")
	}
	place := p.Map.Settings.Backups.Place
	b, err := w.open(place)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	clusters := []string{p.Map.ClusterID}
	if r := p.Map.Restore; r != nil && r.Place == place { // earlier history belongs to the cluster it was restored from
		before, _, _ := strings.Cut(r.Backup, "/")
		clusters = append(clusters, before)
	}
	opened, err := backup.At(ctx, b, at, w.dir, clusters...)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	w.dropCached()
	next := &historicalState{PointInTime: opened, at: at}
	next.expire = time.AfterFunc(historyCacheTTL, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.cached == next {
			w.dropCached()
		}
	})
	w.cached = next
	return next, nil
}

// dropCached releases the cached state. The caller holds mu.
func (w *historyNode) dropCached() {
	if w.cached != nil {
		w.cached.expire.Stop()
		_ = w.cached.Close() // read-only
		w.cached = nil
	}
}

// load reads a partition. The caller holds mu.
func (w *historyNode) load(ctx context.Context, p *historicalState, partition uint32) error {
	if p.store != nil { // several partitions are needed, so fetch the log once for all
		p.store = nil
		all := make([]int, p.Partitions())
		for i := range all {
			all[i] = i
		}
		if err := p.Fetch(ctx, all); err != nil {
			return backup.ProblemOf(err)
		}
	}
	if err := w.checkMemory(ctx, p.Manifest.Partitions[partition].Bytes); err != nil {
		return err
	}
	s, err := p.Store(ctx, int(partition))
	if err != nil {
		return backup.ProblemOf(err)
	}
	s.SetSlots(p.Manifest.Division().Ranges[partition], 0)
	p.store, p.partition = s, partition
	return nil
}

// checkMemory returns an error if loading data bytes would exceed the node's memory limit.
func (w *historyNode) checkMemory(ctx context.Context, data uint64) error {
	s, err := w.Status(ctx)
	if err != nil || s.MemoryLimit == 0 {
		return err
	}
	needs, free := data+data/4, s.MemoryLimit-min(s.MemoryUsed, s.MemoryLimit)
	if needs > free {
		return fmt.Errorf("node %s has %s of free memory, but loading these keys from the backup needs %s: restore the backup into a new cluster instead",
			cmp.Or(s.Name, s.Node.Short()), units.Bytes(free), units.Bytes(needs))
	}
	return nil
}
