package state

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// reclaimBatch is how many nodes of deleted collections one call of Reclaim frees, and how many keys it checks for
// having moved in a split. This takes less than a millisecond.
const reclaimBatch = 200

// promptReclaim is how many nodes FreeSomeDeleted frees.
const promptReclaim = 16 << 10

// Reclaim frees some of the memory of large deleted collections and of keys that moved in a split, and reports whether
// more remains. With tiering, it also packs the node table. It does not change the replicated state, so each replica calls it at its
// own pace.
func (s *Store) Reclaim() (more bool) {
	if s.View(func(st *store.Store) { more = isReclaimable(st) }); !more {
		return false
	}
	s.Update(func(st *store.Store) {
		st.Reclaim(reclaimBatch)
		st.Slots.Prune(reclaimBatch)
		st.Tiering.PackNodes()
		more = isReclaimable(st)
	})
	return more
}

// FreeSomeDeleted frees deleted collections for at most a few milliseconds, which is enough for about a million elements.
func (s *Store) FreeSomeDeleted() {
	s.Update(func(st *store.Store) { st.Reclaim(promptReclaim) })
}

// FreeDeleted frees all the memory of deleted collections, and reports whether there was any. It is for replaying a log, which
// leaves no idle time for Reclaim.
func (s *Store) FreeDeleted() (freed bool) {
	s.View(func(st *store.Store) { freed = st.HasGarbageTrees() })
	for more := freed; more; {
		s.Update(func(st *store.Store) { more = st.Reclaim(reclaimBatch) })
	}
	return freed
}

func isReclaimable(st *store.Store) bool {
	return st.HasGarbageTrees() || !st.Slots.IsPruned() || st.Tiering.ShouldPackNodes()
}

// IsPruned reports whether the keys that moved in the last split have been removed. Until then, full scans are slower.
func (s *Store) IsPruned() (pruned bool) {
	s.View(func(st *store.Store) { pruned = st.Slots.IsPruned() })
	return pruned
}
