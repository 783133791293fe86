package node

import (
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Division returns the assignment of slots to partitions, or nil before the node has joined a cluster.
func (n *Node) Division() *ring.SlotMap {
	if v := n.view.Load(); v != nil {
		return v.division
	}
	return nil
}

// Reached returns a lower bound on a partition's revision: the revision of the local replica, or 0 if there is none.
func (n *Node) Reached(partition uint32) uint64 {
	r := n.replica(partition)
	if r == nil {
		return 0
	}
	st := r.Store()
	st.RLock()
	defer st.RUnlock()
	return st.Revision()
}

// Commands returns the number of commands that have modified the local replicas since they were opened.
func (n *Node) Commands() (commands uint64) {
	for _, r := range n.allReplicas() {
		st := r.Store()
		st.RLock()
		commands += st.Commands()
		st.RUnlock()
	}
	return commands
}

// Setting returns a cluster setting that clients can change, or "" if it is unset. Every partition stores the settings,
// and one that this node leads has the latest acknowledged value.
func (n *Node) Setting(name string) (value string) {
	n.ViewStore(func(st *store.Store) { value = string(st.Metadata(store.Settings, name)) })
	return value
}

// ViewStore calls f with the store of a local replica, preferably a leader, to read metadata that all partitions share.
// It does nothing if the node has no replicas.
func (n *Node) ViewStore(f func(st *store.Store)) {
	var found *store.Store
	for _, r := range n.allReplicas() {
		found = r.Store()
		if _, leading := r.Leadership(); leading {
			break
		}
	}
	if found != nil {
		found.RLock()
		defer found.RUnlock()
		f(found)
	}
}
