package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// The map's placement says which replica set should hold each slot. It changes only with the members, and everything else follows it:
//
//	a partition has slots of several arcs      it is split where an arc ends (splits.go)
//	a partition is on other nodes than its arc its replicas move (move.go)
//	an arc has several partitions              they merge (merges.go)
//
// A map from before formats.Ranges has no placement. It gets one that keeps as many replicas as possible where they are.

// joinDelay is how long new nodes wait for their share while more are expected. Placing them one at a time would move data repeatedly.
const joinDelay = 2 * time.Minute

// PartitionsFor returns the number of partitions of a new cluster whose nodes are in one zone. Choosing its sets follows Euclid's
// algorithm.
func PartitionsFor(nodes, replicas int) (count int) {
	for a, b := nodes, min(nodes, replicas); b > 0; a, b = b, a%b {
		count += a / b
	}
	return count
}

// updatePlacement adapts the placement in next to its members.
func (p *planner) updatePlacement(next *cluster.Map) {
	// The first placement moves much data, so it waits until that is allowed and all replicas are known.
	if p.m.Placement == nil && cmp.Or(p.splitsDisabledReason(), p.splitsDelayedReason()) != "" {
		return
	}
	inheritPlaces(next)
	next.Placement = p.arrange(next, p.membersToPlace(next), next.ReplicationFactor)
	if sets, _ := next.Placement.Sets(); len(sets) > 1 && !p.isStandby() && p.m.Placement.MovesTo(next.Placement) > 0 {
		p.event("PlacementChanged", "%s form %s", units.Plural(len(next.Placement.Held()), "node"), units.Plural(len(sets), "replica set"))
	}
}

// inheritPlaces gives the place of each lost member to the new node in its member slot.
func inheritPlaces(m *cluster.Map) {
	for _, lost := range m.Members {
		for _, heir := range membersAt(m, lost.Name) {
			if lost.State == cluster.MemberLost && heir.State == cluster.MemberActive && m.Placement.Held()[string(heir.ID)] == 0 {
				m.Placement.Replace(string(lost.ID), string(heir.ID))
			}
		}
	}
}

// membersToPlace returns the active members of next, without those that have just joined while more are expected.
func (p *planner) membersToPlace(next *cluster.Map) []cluster.Member {
	active, held := activeMembers(next), next.Placement.Held()
	placed := slices.DeleteFunc(slices.Clone(active), func(m cluster.Member) bool { return held[string(m.ID)] == 0 })
	isRecent := func(m cluster.Member) bool {
		return held[string(m.ID)] == 0 && p.in.Now.Sub(p.in.Observation[m.Name].UpSince) < joinDelay
	}
	if len(active) < p.spec.wanted() && len(placed) == len(held) && len(placed) >= next.ReplicationFactor &&
		slices.ContainsFunc(active, isRecent) {
		p.note("the new nodes get their share when the others have joined, or after %v", joinDelay)
		return placed
	}
	return active
}

func activeMembers(m *cluster.Map) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(m.Members), func(member cluster.Member) bool { return member.State != cluster.MemberActive })
}

// arrange returns the placement for the given members. That is the one in m, as long as it suits them.
func (p *planner) arrange(m *cluster.Map, members []cluster.Member, replicas int) ring.Placement {
	if len(members) == 0 {
		return m.Placement
	}
	in := p.arrangeInput(m, members, replicas)
	in.Whole, in.Partitions = p.isStandby(), p.holdings()
	for i, arc := range in.Partitions {
		if len(arc.Nodes) == 0 { // none of its replicas responds
			in.Partitions[i].Nodes = m.Placement.NodesAt(arc.Slots.First)
		}
	}
	return ring.Rearrange(m.Placement, in)
}

func (v *view) arrangeInput(m *cluster.Map, members []cluster.Member, replicas int) ring.ArrangeInput {
	in := ring.ArrangeInput{
		Members: ringMembers(members), VirtualNodes: m.VirtualNodes, ReplicationFactor: replicas, Compact: v.spec.Goal == FewestPartitions,
	}
	if asked := v.spec.requestedPartitions(); asked > 1 {
		in.Unit = ring.Slots / asked
	}
	return in
}

// replicaSetOf returns the nodes that should hold a group. One with slots of several arcs cannot go to any of their sets until it is split,
// so it keeps the holders that it can.
func (v *view) replicaSetOf(g *group, holders []string, sets *ring.Completer) []string {
	arcs := v.m.Placement.Within(g.slots)
	if len(arcs) == 1 {
		return arcs[0].Nodes
	}
	for _, arc := range arcs {
		holders = slices.Concat(holders, arc.Nodes)
	}
	return sets.Complete(holders, g.slots.First)
}

// straddles reports whether the group has slots of several arcs.
func (g *group) straddles() bool { return len(g.v.m.Placement.Within(g.slots)) > 1 }

// isPlaced reports whether the group's voters are the set of its arc. It is true if the map has no placement yet.
func (g *group) isPlaced() bool {
	want := g.v.m.Placement.NodesAt(g.slots.First)
	return want == nil || g.config != nil && !slices.ContainsFunc(want, func(id string) bool {
		return onNode(g.config.Voters, cluster.NodeID(id)) == nil
	})
}
