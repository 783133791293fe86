package replica

import (
	"runtime"

	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

// A follower normally loads a received snapshot beside its old state, and swaps the two. If both do not fit into the
// node's memory, it installs the snapshot file alone, drops the old state, and loads the file then. Until that is done it
// serves no reads, applies no entries, writes no snapshot and does not stand for election. Its log takes entries.

// isLoading reports whether the store is an empty placeholder. It is safe to call from any goroutine.
func (r *Replica) isLoading() bool { return r.limits.loading.Load() }

// reload is an installed snapshot file that is not being loaded yet.
type reload struct {
	file string
	old  *state.Store
}

// continueReload starts to fill the store from the installed snapshot file, once nothing keeps the old state in memory.
func (r *Replica) continueReload() {
	if r.reload == nil || r.reload.old.IsPinned() {
		return
	}
	file, st := r.reload.file, r.files.newStore()
	r.reload = nil
	r.host.Background(func() {
		runtime.GC() // so that the new state reuses the memory of the old one
		err := r.files.load(st, file, runtime.Gosched)
		r.host.Post(r, func() {
			if !r.running() {
				return
			}
			if err != nil {
				r.quarantine(err)
				return
			}
			r.adopt(st)
			r.limits.loading.Store(false)
			r.announce()
		})
	})
}
