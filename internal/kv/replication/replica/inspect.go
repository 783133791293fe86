package replica

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Inspect fills in the locally applied, possibly stale, state of a key. It is safe to call from any goroutine.
func (r *Replica) Inspect(key []byte, into *cluster.KeyStatus) {
	status := r.Status()
	into.Replica, into.State, into.Role = status.ID, status.State, status.Role
	into.Term, into.AppliedIndex = status.Term, status.AppliedIndex
	r.State().View(func(st *store.Store) {
		if item, found := st.Head(key); found && !item.Expired(r.time.now()) {
			into.Found, into.Version, into.ValueBytes = true, item.Version, item.Len()
		}
	})
}

// InspectState fills in a fingerprint of the locally applied state, which may be stale on a follower.
func (r *Replica) InspectState(into *cluster.StateStatus) {
	status := r.Status()
	into.Replica, into.State = status.ID, status.State
	revision, hash, metadataHash, err := r.State().Hashes()
	if err != nil {
		into.State = cluster.ReplicaQuarantined // from the next tick on
		return
	}
	into.Revision, into.Hash, into.MetadataHash = revision, fmt.Sprintf("%016x", hash), fmt.Sprintf("%016x", metadataHash)
}
