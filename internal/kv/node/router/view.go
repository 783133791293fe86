package router

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// View is a cluster map with the routing state derived from it. It is immutable, and is replaced when a newer map
// arrives or partitions split or merge.
type View struct {
	Map       *cluster.Map
	Restoring bool           // a backup is being restored, so no clients are served
	Keys      routing.Router // maps keys and commands to partitions
	Leaders   *Leaders       // mutable, and shared by all views
	// SlotMap is the assignment of slots to partitions as known to this node.
	SlotMap *ring.SlotMap
	// Layout is the latest change of the database layout that is known to this node.
	Layout          ring.LayoutChange
	layoutSettlesAt int64 // monotonic; see layoutSettling
}

// newView builds the view for m, reusing the routing table of last if it is not nil.
func (r *Router) newView(m *cluster.Map, last *View) *View {
	v := &View{Map: m, Restoring: m.Restore != nil && !m.Restore.Finished, Keys: routing.Router{
		Partitions: uint32(m.Count()),
		Slot:       ring.Slot,
		Partition:  func(slot uint16) uint32 { return ring.Partition(slot, m.Partitions) },
	}}
	if last != nil {
		v.Leaders, v.Layout, v.layoutSettlesAt = last.Leaders, last.Layout, last.layoutSettlesAt
		v.Leaders.grow(m.Count())
	} else {
		v.Leaders = newLeaders(r.rt.ID, m.Count(), r.rt.Clock.Monotonic)
	}
	r.setLayout(v, m.LayoutChange)
	v.SlotMap = slotMapOf(m, v.Leaders)
	if len(m.Splits) > 0 || v.SlotMap.Merges() > 0 {
		owners := ring.Owners(v.SlotMap.Ranges)
		v.Keys.SlotMap = v.SlotMap
		v.Keys.Partition = func(slot uint16) uint32 { return uint32(owners[slot]) }
	}
	v.Leaders.setSlotMap(v.SlotMap)
	return v
}

// View returns the current view, or nil before the node has joined a cluster.
func (r *Router) View() *View { return r.view.Load() }

// SetMap installs a new cluster map.
func (r *Router) SetMap(m *cluster.Map) {
	r.viewMu.Lock()
	defer r.viewMu.Unlock()
	last := r.view.Load()
	r.replaceView(last, r.newView(m, last))
}

// Map returns the current cluster map, or nil before the node has joined a cluster.
func (r *Router) Map() *cluster.Map {
	if v := r.view.Load(); v != nil {
		return v.Map
	}
	return nil
}

// Keys returns the current mapping of keys to partitions. The node must have joined a cluster.
func (r *Router) Keys() *routing.Router { return &r.view.Load().Keys }

// Leader returns the leader of a partition, or "" if none is known. The node must have joined a cluster.
func (r *Router) Leader(partition uint32) cluster.NodeID {
	return r.view.Load().Leaders.Leader(partition)
}

// CheckClusterID returns an error unless the node belongs to the cluster with the given ID.
func (r *Router) CheckClusterID(id string) error {
	have := r.ClusterID()
	if have == "" {
		return fmt.Errorf("this node is not part of a cluster yet: %w", cluster.ErrWrongCluster)
	}
	if have != id {
		return fmt.Errorf("this node belongs to cluster %q, but the request is for %q: %w", have, id, cluster.ErrWrongCluster)
	}
	return nil
}

// ClusterID returns the cluster that the node belongs to, or "".
func (r *Router) ClusterID() string {
	if v := r.view.Load(); v != nil {
		return v.Map.ClusterID
	}
	return ""
}

// IsRestoring reports whether any node has yet to finish restoring the cluster's backup. v may be nil.
func (r *Router) IsRestoring(v *View) bool {
	return v != nil && v.Restoring || v == nil && r.services.Restorer.IsPending()
}

// LoadingError returns the reply to all commands while the cluster's data is not ready to be served, or "". v may be nil.
func (r *Router) LoadingError(v *View) string {
	switch {
	case v != nil && v.Map.NeedsUpgrade():
		return command.ErrOldFormat
	case r.IsRestoring(v):
		return command.ErrRestoring
	}
	return ""
}
