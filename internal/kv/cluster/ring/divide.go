package ring

import (
	"cmp"
	"slices"
)

// compact returns the placement in which each set has one arc. From the first slot on, it takes the set that has most of the next slots
// now.
func (a *arranger) compact(sets []*replicaSet) (p Placement) {
	left := slices.DeleteFunc(slices.Clone(sets), func(s *replicaSet) bool { return s.quota == 0 })
	for first := 0; len(left) > 0; {
		moved := func(s *replicaSet) float64 {
			return float64(a.in.Partitions.MovesTo(Placement{{Range{first, first + s.quota}, s.nodes}})) / float64(s.quota)
		}
		next := slices.MinFunc(left, func(a, b *replicaSet) int { return cmp.Compare(moved(a), moved(b)) })
		p, first = p.add(Range{first, first + next.quota}, next.nodes), first+next.quota
		left = slices.DeleteFunc(left, func(s *replicaSet) bool { return s == next })
	}
	return p
}

// moveCost is the cost of copying a slot to a node. It outweighs all preferences for few arcs.
const moveCost = 1 << 30

// sliversPerShare bounds the smallest piece that is cut off an arc, as a part of a node's share. Smaller ones come from rounding.
const sliversPerShare = 64

// divide returns a placement that gives each set its quota with the least movement.
func (a *arranger) divide(sets []*replicaSet) (p Placement) {
	var arcs Placement
	for _, partition := range a.in.Partitions {
		arcs = arcs.add(partition.Slots, partition.Nodes)
	}
	supply, demand, cost := make([]int, len(arcs)), make([]int, len(sets)), make([][]int64, len(arcs))
	for j, s := range sets {
		demand[j] = s.quota
	}
	for i, arc := range arcs {
		supply[i] = arc.Slots.Len()
		for _, s := range sets {
			cost[i] = append(cost[i], a.costOf(arcs, i, s))
		}
	}
	parts := transport(supply, demand, cost)
	for i := range parts {
		dropSlivers(parts[i], int(slices.Min(a.share)*Slots/sliversPerShare))
	}
	last := -1
	for i, arc := range arcs {
		first := arc.Slots.First
		for _, last = range orderParts(parts, i, last, cost[i]) {
			p, first = p.add(Range{first, first + parts[i][last]}, sets[last].nodes), first+parts[i][last]
		}
	}
	return p
}

// costOf returns the cost of giving a slot of an arc to a set. If the movement is the same, a set keeps its longest arcs, and grows next to
// one that it has.
func (a *arranger) costOf(arcs Placement, i int, s *replicaSet) int64 {
	has := func(i int) bool { return i >= 0 && i < len(arcs) && common(s.nodes, arcs[i].Nodes) == a.rf }
	cost := int64(a.rf-common(s.nodes, arcs[i].Nodes)) * moveCost
	switch {
	case has(i):
		return cost + int64(Slots-arcs[i].Slots.Len())
	case has(i-1) || has(i+1):
		return cost + Slots/2
	}
	return cost + Slots
}

// dropSlivers adds the parts of an arc that are smaller than limit to its largest part.
func dropSlivers(parts []int, limit int) {
	largest := slices.Index(parts, slices.Max(parts))
	for j, slots := range parts {
		if j != largest && slots < limit {
			parts[j], parts[largest] = 0, parts[largest]+slots
		}
	}
}

// orderParts returns the sets that get a part of arc i, in slot order. If possible, the first continues the previous arc, which ends with
// the set before, and the last continues in the next arc.
func orderParts(parts [][]int, i, before int, cost []int64) (order []int) {
	for j, slots := range parts[i] {
		if slots > 0 {
			order = append(order, j)
		}
	}
	position := func(j int) int {
		switch {
		case j == before:
			return 0
		case i+1 < len(parts) && parts[i+1][j] > 0:
			return 2
		}
		return 1
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(position(a), position(b)), cmp.Compare(cost[a], cost[b]))
	})
	return order
}
