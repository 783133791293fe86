package replica

// Reclaim frees some of the store's unused memory and reports whether more remains; see state.Store.Reclaim. The owner calls
// it when idle.
func (r *Replica) Reclaim() (more bool) {
	if !r.running() || r.halted {
		return false
	}
	return r.State().Reclaim()
}
