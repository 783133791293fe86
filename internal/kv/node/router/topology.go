package router

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// builtTopology is a cached Topology with the inputs that it was built from.
type builtTopology struct {
	topology.Topology
	view    *View
	changes uint64
}

// Topology returns the current topology. It returns the same pointer until something changes.
func (r *Router) Topology() *topology.Topology {
	v := r.view.Load()
	if v == nil {
		return &topology.Topology{Nodes: []topology.Endpoint{r.self}}
	}
	linkChanged := func(e topology.Endpoint) bool { return e.IsDown != r.isDown(e.ID) }
	changes := v.Leaders.changes.Load()
	if t := r.topology.Load(); t != nil && t.view == v && t.changes == changes && !slices.ContainsFunc(t.Nodes, linkChanged) {
		return &t.Topology
	}
	t := &builtTopology{view: v, changes: changes}
	if r.buildTopology(v, &t.Topology) {
		r.topology.Store(t)
	}
	return &t.Topology
}

func (r *Router) isDown(id cluster.NodeID) bool { return id != r.rt.ID && !r.mux.Linked(id) }

// buildTopology fills in t and reports whether it stays valid until the map, a leader or a link changes. It does not if another
// node stands in for an unreachable leader.
func (r *Router) buildTopology(v *View, t *topology.Topology) (cacheable bool) {
	cacheable = true
	t.Epoch = v.Map.Revision
	t.Self = -1
	indexes := map[cluster.NodeID]int{} // of the reachable nodes
	for i := range v.Map.Members {
		m := &v.Map.Members[i]
		if m.State == cluster.MemberLost {
			continue
		}
		endpoint, ok := endpointOf(m)
		if m.ID == r.rt.ID {
			assigned := endpoint.At[command.ListenerExternal] // only the operator may know it
			endpoint, ok = r.self, true
			if assigned.Port != 0 {
				endpoint.At[command.ListenerExternal] = assigned
			}
			t.Self, t.IsLeaving = len(t.Nodes), m.State == cluster.MemberLeaving
		}
		endpoint.Zone = cmp.Or(m.Zone, endpoint.Zone) // the operator reads the zone from the Kubernetes node
		if ok {
			if endpoint.IsDown = r.isDown(m.ID); !endpoint.IsDown {
				indexes[m.ID] = len(t.Nodes)
			}
			t.Nodes = append(t.Nodes, endpoint)
		}
	}
	if t.Self < 0 { // lost or removed from the map, but serving until it exits
		t.Self, t.IsLeaving = len(t.Nodes), true
		t.Nodes = append(t.Nodes, r.self)
	}
	for _, p := range v.SlotMap.InOrder() {
		slots := v.SlotMap.Ranges[p]
		first, last := uint16(slots.First), uint16(slots.End-1)
		serving := v.Keys.Partition(v.Keys.Databases.DefaultDatabaseSlot(first))
		leader, isFirst := v.advertisedLeader(serving, indexes, t.Self)
		cacheable = cacheable && isFirst
		if l := v.Leaders.at(p).history.last.Load(); l != nil {
			t.Epoch += l.Term
		}
		if k := len(t.Ranges) - 1; k >= 0 && t.Ranges[k].Leader == leader {
			t.Ranges[k].Last = last
			continue
		}
		t.Ranges = append(t.Ranges, topology.SlotRange{First: first, Last: last, Leader: leader})
	}
	return cacheable
}

// advertisedLeader returns the index of the node that clients should use for a partition: the last known leader, else a
// reachable replica, else this node. isFirst reports whether it is the first choice.
func (v *View) advertisedLeader(p uint32, indexes map[cluster.NodeID]int, self int) (index int, isFirst bool) {
	var candidates []cluster.Replica
	if int(p) < len(v.Map.Initial) {
		candidates = v.Map.Initial[p]
	}
	if last := v.Leaders.at(p).history.last.Load(); last != nil {
		candidates = append([]cluster.Replica{last.Leader}, last.Voters...)
	}
	isFirst = true
	for _, c := range candidates {
		if index, ok := indexes[c.Node]; ok {
			return index, isFirst
		}
		isFirst = false
	}
	return self, isFirst
}

// endpointOf returns a member's endpoint, or false if it serves no cluster clients.
func endpointOf(m *cluster.Member) (topology.Endpoint, bool) {
	return topology.NewEndpoint(m.ID, m.PeerAddress, m.ClusterAddress, m.ClusterTLSAddress, m.OutsideAddress)
}

// clusterEndpoint is like endpointOf for a node ID. It returns false for an unknown node.
func (v *View) clusterEndpoint(id cluster.NodeID) (topology.Endpoint, bool) {
	m := v.Map.Member(id)
	if m == nil {
		return topology.Endpoint{}, false
	}
	return endpointOf(m)
}

// SlotHealth returns the health of all slots. All counts are zero until the node joins a cluster.
func (r *Router) SlotHealth() topology.SlotHealth {
	v := r.view.Load()
	if v == nil {
		return topology.SlotHealth{}
	}
	missing, since := v.Leaders.Leaderless()
	missing = min(ring.Slots, missing*ring.Slots/v.SlotMap.Partitions()) // as if they were equal
	if since < r.rt.CallTimeout {
		return topology.SlotHealth{OK: ring.Slots - missing, Suspected: missing}
	}
	return topology.SlotHealth{OK: ring.Slots - missing, Failed: missing}
}
