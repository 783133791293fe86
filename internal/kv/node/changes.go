package node

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// SlotMap returns the assignment of slots to partitions, or nil before the node has joined a cluster.
func (n *Node) SlotMap() *ring.SlotMap {
	if v := n.router.View(); v != nil {
		return v.SlotMap
	}
	return nil
}

// Reached returns a lower bound on a partition's revision: the revision of the local replica, or 0 if there is none.
func (n *Node) Reached(partition uint32) uint64 {
	r := n.replica(partition)
	if r == nil {
		return 0
	}
	return r.State().Revision()
}

// Commands returns the number of commands that have modified the local replicas since they were opened.
func (n *Node) Commands() (commands uint64) {
	for _, r := range n.replicas.All() {
		r.State().View(func(st *store.Store) { commands += st.Commands() })
	}
	return commands
}

// TakeLookups returns and resets the keyspace hits and misses of the commands that this node has executed. Unless wait is
// set, it leaves those of a busy replica for the next call.
func (n *Node) TakeLookups(wait bool) (hits, misses uint64) {
	hits, misses = n.txns.TakeLookups()
	for _, r := range n.replicas.All() {
		view := r.State().TryView
		if wait {
			view = r.State().View
		}
		view(func(st *store.Store) {
			found, missed := st.TakeLookups()
			hits, misses = hits+found, misses+missed
		})
	}
	return hits, misses
}

// Setting returns a cluster setting that clients can change, or "" if it is unset. Every partition stores the settings,
// and one that this node leads has the latest acknowledged value.
func (n *Node) Setting(name string) (value string) {
	n.ViewStore(func(st *store.Store) { value = string(st.Metadata(store.Settings, name)) })
	return value
}

// ViewStore calls f with the store of SharedState. It does nothing if the node has no replicas.
func (n *Node) ViewStore(f func(st *store.Store)) {
	if found := n.SharedState(); found != nil {
		found.View(f)
	}
}

// SharedState returns the state of a local replica, preferably a leader, to read metadata that all partitions share. It returns nil if
// the node has no replicas.
func (n *Node) SharedState() (found *state.Store) {
	for _, r := range n.replicas.All() {
		if r.IsFrozen() && found != nil {
			continue // it receives no more changes
		}
		found = r.State()
		if _, leading := r.Leadership(); leading && !r.IsFrozen() {
			break
		}
	}
	return found
}
