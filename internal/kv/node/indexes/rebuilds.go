package indexes

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// rebuilds tells the coordinator which replicas would make searches wait if they led. It then delays moves, transfers of leadership and
// restarts, as for any replica that is catching up.
//
// Only the first builds on a store count, which follow a restart, a snapshot or a split. A new index is missing on all replicas alike.
type rebuilds struct {
	mu       sync.Mutex
	complete map[uint32]uint64 // by partition, the store that has had all its indexes, as in store.Stamp
}

// AddReplicaStatus adds the size and the progress of a replica's indexes to its status.
func (s *Service) AddReplicaStatus(status *cluster.ReplicaStatus, shared *state.Store) {
	v := s.config.Router.View()
	if v == nil {
		return
	}
	status.IndexBytes = uint64(shared.Derived.Live.Load())
	var id uint64
	hasIndexes := false
	shared.View(func(st *store.Store) {
		id = st.Stamps.Now().Store
		for database := range ring.Databases {
			hasIndexes = hasIndexes || len(catalogToIndex(st, v.Keys.Databases, database).Content()) > 0
		}
	})
	r := &s.rebuilds
	r.mu.Lock()
	defer r.mu.Unlock()
	if progress := s.local.progress(shared); hasIndexes && progress < 1 && r.complete[status.Partition] != id {
		status.Indexing, status.IndexedPercent = true, int(100*progress)
	} else {
		r.complete[status.Partition] = id
	}
}

// catalogToIndex returns a store's catalog of a database, unless the store cannot have keys of that database.
func catalogToIndex(st *store.Store, layout ring.Layout, database int) command.IndexCatalog {
	if c := command.IndexCatalogOf(st, database); len(c) > 0 && (!layout.IsSinglePartition(database) || command.IsHomeOf(st, database)) {
		return c
	}
	return nil
}

// progress returns the mean progress of a store's indexes, or 0 if it has none yet. One that has been given up counts as done.
func (l *localIndexes) progress(st *state.Store) float64 {
	l.mu.Lock()
	s := l.stores[st]
	if l.mu.Unlock(); s == nil {
		return 0
	}
	members, sum := *s.members.Load(), 0.0
	for _, x := range members {
		if x.build.shortage.Load() != nil {
			sum++
		} else {
			sum += x.Progress()
		}
	}
	return sum / float64(max(len(members), 1))
}
