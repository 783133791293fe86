package replica

// reclaimBatch is how many nodes of deleted collections one call of Reclaim frees, and how many keys it checks for
// having moved in a split. This takes less than a millisecond.
const reclaimBatch = 200

// hasPruned reports whether the keys that moved in the last split have been removed. Until then, full scans are slower.
func (r *Replica) hasPruned() bool {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return st.IsPruned()
}

// Reclaim frees some of the memory of large deleted collections and of keys that moved in a split, and reports whether
// more remains. The owner calls it when idle.
func (r *Replica) Reclaim() (more bool) {
	if !r.running() || r.frozen {
		return false
	}
	st := r.store.Load()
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
