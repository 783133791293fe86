package replica

import (
	"runtime"
)

// A follower normally loads a received snapshot beside its old state, and swaps the two. If both do not fit into the
// node's memory, it installs the snapshot file alone, drops the old state, and loads the file then. Until that is done it
// serves no reads, applies no entries, writes no snapshot and does not stand for election. Its log takes entries.

// isLoading reports whether the store is an empty placeholder. It is safe to call from any goroutine.
func (r *Replica) isLoading() bool { return r.limits.loading.Load() }

// loadInstalled fills the store from the snapshot that the log starts with.
func (r *Replica) loadInstalled(file string) {
	st := r.files.newStore()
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
