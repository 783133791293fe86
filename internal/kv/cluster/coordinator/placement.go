package coordinator

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// holders returns, for each group, the nodes that hold or are receiving a replica, leader first. Replicas still being created are included
// so that replanning does not redirect them. So are broken replicas: if the ring keeps them in place, they are rebuilt on the same node.
func (v *view) holders() [][]string {
	out := make([][]string, len(v.groups))
	for p, g := range v.groups {
		if g.config == nil {
			continue
		}
		add := func(id cluster.NodeID) {
			if !slices.Contains(out[p], string(id)) {
				out[p] = append(out[p], string(id))
			}
		}
		if g.leader != nil {
			add(g.leader.node.status.Node)
		}
		for _, r := range g.config.Voters {
			add(r.Node)
		}
		for _, r := range g.config.Learners {
			if g.brokenReason(r) == "" {
				add(r.Node)
			}
		}
		for _, r := range g.reports {
			waiting := r.State == cluster.ReplicaEmpty && r.ID >= g.config.NextReplicaID
			damaged := r.State == cluster.ReplicaQuarantined && len(out[p]) < v.m.ReplicationFactor
			if waiting || damaged {
				add(r.node.status.Node)
			}
		}
	}
	return out
}

// holdings returns an arc for each group, with its holders.
func (v *view) holdings() (arcs ring.Placement) {
	nodes := v.holders()
	for i, g := range v.groups {
		arcs = append(arcs, ring.Arc{Slots: g.slots, Nodes: nodes[i]})
	}
	slices.SortFunc(arcs, func(a, b ring.Arc) int { return a.Slots.First - b.Slots.First })
	return arcs
}

// assignment returns the desired replica locations of each group.
func (v *view) assignment() [][]string {
	out := v.holders()
	sets := ring.NewCompleter(v.arrangeInput(v.m, v.active, v.m.ReplicationFactor))
	for i, g := range v.groups {
		out[i] = v.replicaSetOf(g, out[i], sets)
	}
	return out
}

// zoneSpread returns the number of pairs of nodes that are in different zones. It is comparable only between sets of
// equal size.
func (v *view) zoneSpread(nodes []cluster.NodeID) (pairs int) {
	for i, a := range nodes {
		for _, b := range nodes[:i] {
			if v.zoneOf(a) != v.zoneOf(b) {
				pairs++
			}
		}
	}
	return pairs
}
