package coordinator

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// divideSlots gives the initial map its partitions and its placement.
func (p *planner) divideSlots(m *cluster.Map) {
	in := p.arrangeInput(m, m.Members, m.ReplicationFactor)
	switch {
	case m.BeganAsStandby():
		startAsStandby(m)
		slots := m.SlotMap()
		for _, partition := range slots.InOrder() {
			in.Whole, in.Partitions = true, append(in.Partitions, ring.Arc{Slots: slots.Ranges[partition]})
		}
	case p.spec.Goal == FewestPartitions:
		m.Partitions = 1
	default:
		m.Partitions = max(p.spec.Partitions, 1)
	}
	if m.Placement = ring.Arrange(in); in.Whole {
		return
	}
	for _, arc := range m.Placement {
		pieces := 1
		if m.Restore != nil {
			pieces += int(restoredBytes(m.Restore) * uint64(arc.Slots.Len()) / ring.Slots / p.limits.LargePartition)
		}
		for i := range pieces {
			startPartitionAt(m, arc.Slots.First+arc.Slots.Len()*i/pieces, arc.Slots.Len()/pieces)
		}
	}
}

// startPartitionAt makes a slot the first of a partition in the initial map, unless it is within an arc and its partition has at most the
// given number of slots.
func startPartitionAt(m *cluster.Map, slot, size int) {
	slots := m.SlotMap()
	parent := slots.Owner(slot)
	startsArc := len(m.Placement.Within(ring.Range{First: slot - 1, End: slot + 1})) > 1
	if have := slots.Ranges[parent]; have.CanCut(slot) && (have.Len() > size || startsArc) {
		m.AddSplit(parent, slot)
		m.Splits[len(m.Splits)-1].Done = true
	}
}

// assignInitial chooses the initial replicas of the partitions that have slots. The first of each is its first leader.
func assignInitial(m *cluster.Map) {
	slots := m.SlotMap()
	existing := slices.Sorted(slices.Values(slots.InOrder()))
	var holders [][]string
	for _, partition := range existing {
		holders = append(holders, m.Placement.NodesAt(slots.First(partition)))
	}
	leaders := chooseLeaders(holders, make([]string, len(holders)), m.Partitions == 1)
	m.Initial = make([][]cluster.Replica, m.Count())
	for n, nodes := range holders {
		first := slices.Index(nodes, leaders[n])
		nodes = slices.Concat(nodes[first:], nodes[:first])
		for i, id := range nodes {
			m.Initial[existing[n]] = append(m.Initial[existing[n]], cluster.Replica{ID: uint64(i + 1), Node: cluster.NodeID(id)})
		}
	}
}
