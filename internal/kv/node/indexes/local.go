package indexes

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// keepUnwanted is how long an index outlives its definition and its last query. Some libraries drop and create their index at every
// start, and a query can reach a partition before the copy of its catalog does.
const keepUnwanted = 3 * time.Second

// localIndexes keeps the indexes that the node's replicas should have.
type localIndexes struct {
	config       *Config
	workers      *workers
	inheritances inheritances

	// workingBytes is the node's at the last tick, less the growth of indexes since. They need it while a store is locked.
	workingBytes  atomic.Int64
	isReconciling atomic.Bool
	isEmpty       atomic.Bool              // of stores
	catalogs      [ring.Databases]*catalog // the last ones that were decoded; owned by reconcile

	defined atomic.Pointer[[]*localIndex] // those in the catalogs, as of the last reconcile

	mu     sync.Mutex // never held while a store is locked
	stores map[*state.Store]*indexedStore
}

func newLocalIndexes(c *Config) *localIndexes {
	l := &localIndexes{config: c, workers: newWorkers(c), stores: map[*state.Store]*indexedStore{}}
	for database := range l.catalogs {
		l.catalogs[database] = &catalog{}
	}
	l.isEmpty.Store(true)
	l.workingBytes.Store(capacity.MinWorkingBytes)
	l.defined.Store(new([]*localIndex))
	return l
}

// indexedStore is the indexes of one store. While it has none, the store's writes do nothing for it.
type indexedStore struct {
	state   *state.Store
	members atomic.Pointer[[]*localIndex] // immutable

	mu          sync.Mutex // held while members is replaced
	unsubscribe func()     // nil without members
	isClosed    bool
}

// localIndex is an index of a replica.
type localIndex struct {
	*index.Index
	definition *schema.Definition
	source     *state.Store
	wantedAt   atomic.Int64 // monotonic
	build      buildState
	work       workState
}

// find returns the index of a store with an encoded definition, or nil. It does not block.
func (l *localIndexes) find(st *state.Store, definition []byte) *localIndex {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.stores[st]; s != nil {
		return s.find(string(definition))
	}
	return nil
}

// all returns the indexes of all stores, including those that have just been dropped.
func (l *localIndexes) all() (all []*localIndex) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.stores {
		all = append(all, *s.members.Load()...)
	}
	return all
}

func (s *indexedStore) find(definition string) *localIndex {
	members := *s.members.Load()
	if i := slices.IndexFunc(members, func(x *localIndex) bool { return x.definition.Encoded() == definition }); i >= 0 {
		return members[i]
	}
	return nil
}

// want returns an index of a store, and starts to build it if it does not exist. It returns nil if the store is no longer used.
func (l *localIndexes) want(partition uint32, st *state.Store, d *schema.Definition) *localIndex {
	l.mu.Lock()
	s := l.stores[st]
	if s == nil {
		s = &indexedStore{state: st}
		s.members.Store(new([]*localIndex))
		l.stores[st] = s
		l.isEmpty.Store(false)
	}
	l.mu.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.find(d.Encoded())
	if x == nil && !s.isClosed {
		x = l.newIndex(partition, st, d)
		s.setMembers(append(slices.Clip(*s.members.Load()), x))
		l.workers.wake(x)
	}
	if x != nil {
		x.wantedAt.Store(l.config.Runtime.Clock.Monotonic())
	}
	return x
}

func (l *localIndexes) newIndex(partition uint32, st *state.Store, d *schema.Definition) *localIndex {
	x := &localIndex{definition: d, source: st}
	x.Index = index.New(index.Config{
		Definition: d, Source: st, OnWork: func() { l.workers.wake(x) }, Inherited: l.inheritances.take(partition, d),
		WorkingBytes: l.workingBytes.Load,
		OnSplit: func(child uint32, h *index.Inheritance) {
			l.inheritances.leave(child, d, h, l.config.Runtime.Clock.Monotonic())
		},
		OnResize: func(growth index.Memory) {
			l.workingBytes.Add(-growth.Live)
			st.Derived.Live.Add(growth.Live)
			st.Derived.Garbage.Add(growth.Garbage)
		},
	})
	return x
}

// setMembers needs mu.
func (s *indexedStore) setMembers(members []*localIndex) {
	if len(members) > 0 && s.unsubscribe == nil {
		s.unsubscribe = s.state.Subscribe(func(st *store.Store, events []store.Event) {
			for _, x := range *s.members.Load() {
				x.Apply(st, events)
			}
		})
	}
	if s.members.Store(&members); len(members) == 0 && s.unsubscribe != nil {
		s.unsubscribe()
		s.unsubscribe = nil
	}
}

// dropUnwanted closes the indexes that have not been wanted since a time, and reports whether none is left.
func (s *indexedStore) dropUnwanted(since int64) (isClosed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var kept, unwanted []*localIndex
	for _, x := range *s.members.Load() {
		if x.wantedAt.Load() < since {
			unwanted = append(unwanted, x)
		} else {
			kept = append(kept, x)
		}
	}
	s.setMembers(kept)
	for _, x := range unwanted {
		x.Close()
	}
	s.isClosed = len(kept) == 0
	return s.isClosed
}

// tick starts reconcile, unless there is nothing to do.
func (l *localIndexes) tick(now int64) {
	l.inheritances.dropOlder(now - keepUnwanted.Nanoseconds())
	l.workingBytes.Store(l.config.Memory.WorkingBytes())
	hasIndexes := false
	for _, r := range l.config.Replicas.All() {
		r.State().TryView(func(st *store.Store) { hasIndexes = hasIndexes || definesIndexes(st) })
	}
	if (hasIndexes || !l.isEmpty.Load()) && !l.isReconciling.Swap(true) {
		l.config.Runtime.Background(func() {
			defer l.isReconciling.Store(false)
			l.reconcile()
		})
	}
}

// definesIndexes reports whether a store has a catalog that is not empty. An empty one stays for good, because of its version.
func definesIndexes(st *store.Store) bool {
	for database := 0; st.MetadataCount(store.Indexes) > 0 && database < ring.Databases; database++ {
		if len(command.IndexCatalogOf(st, database).Content()) > 0 {
			return true
		}
	}
	return false
}

// reconcile gives each replica the indexes in its catalogs, and drops the others. A replica gets a new store from a snapshot or a split.
func (l *localIndexes) reconcile() {
	v := l.config.Router.View()
	if v == nil {
		return
	}
	now, current := l.config.Runtime.Clock.Monotonic(), map[*state.Store]bool{}
	var wanted []*localIndex
	for _, r := range l.config.Replicas.All() {
		st := r.State()
		current[st] = true
		for _, d := range l.definitions(st, v.Keys.Databases) {
			if x := l.want(r.Partition(), st, d); x != nil {
				wanted = append(wanted, x)
			}
		}
	}
	l.defined.Store(&wanted)
	l.workers.supervise(wanted, now)
	l.mu.Lock()
	stores := slices.Collect(maps.Values(l.stores))
	l.mu.Unlock()
	for _, s := range stores {
		since := now - keepUnwanted.Nanoseconds()
		if !current[s.state] {
			since = now // unless a query has just met a newer store than this pass did
		}
		if s.dropUnwanted(since) {
			l.mu.Lock()
			delete(l.stores, s.state)
			l.isEmpty.Store(len(l.stores) == 0)
			l.mu.Unlock()
		}
	}
}

// definitions returns the indexes that a store should have.
func (l *localIndexes) definitions(shared *state.Store, layout ring.Layout) (all []*schema.Definition) {
	var stored [ring.Databases]command.IndexCatalog
	shared.View(func(st *store.Store) {
		for database := range stored {
			stored[database] = catalogToIndex(st, layout, database)
		}
	})
	for database, c := range stored {
		if len(c.Content()) == 0 {
			continue
		}
		decoded, err := l.catalogs[database].decoded(c)
		if l.catalogs[database] = decoded; err != nil {
			l.config.Runtime.Logger.Error("cannot read the search indexes of a database", "database", database, "error", err)
		}
		all = append(all, decoded.Indexes()...)
	}
	return all
}
