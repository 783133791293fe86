package state

import "github.com/ringkv/ringkv/internal/kv/store"

// reclaimBatch is how many nodes of deleted collections one call of Reclaim frees, and how many keys it checks for
// having moved in a split. This takes less than a millisecond.
const reclaimBatch = 200

// Reclaim frees some of the memory of large deleted collections and of keys that moved in a split, and reports whether
// more remains. It does not change the replicated state, so each replica calls it at its own pace.
func Reclaim(st *store.Store) (more bool) {
	st.RLock()
	pending := st.HasGarbageTrees() || !st.IsPruned()
	st.RUnlock()
	if !pending {
		return false
	}
	st.Lock()
	defer st.Unlock()
	st.Reclaim(reclaimBatch)
	st.Prune(reclaimBatch)
	return st.HasGarbageTrees() || !st.IsPruned()
}

// IsPruned reports whether the keys that moved in the last split have been removed. Until then, full scans are slower.
func IsPruned(st *store.Store) bool {
	st.RLock()
	defer st.RUnlock()
	return st.IsPruned()
}
