package replica

import "github.com/ringkv/ringkv/internal/kv/state"

// Reclaim frees some of the store's unused memory and reports whether more remains; see state.Reclaim. The owner calls
// it when idle.
func (r *Replica) Reclaim() (more bool) {
	if !r.running() || r.frozen {
		return false
	}
	return state.Reclaim(r.store.Load())
}
