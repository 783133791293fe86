package ring

import (
	"slices"
	"sort"
	"strings"
)

// Arc is a range of slots, and the nodes that hold it.
type Arc struct {
	Slots Range    `json:"slots"`
	Nodes []string `json:"nodes"`
}

// Placement divides all slots into arcs, in slot order. In the results of Arrange, the nodes of an arc are sorted, and neighboring arcs
// have different nodes.
type Placement []Arc

// Clone returns a deep copy.
func (p Placement) Clone() Placement {
	c := slices.Clone(p)
	for i := range c {
		c[i].Nodes = slices.Clone(c[i].Nodes)
	}
	return c
}

// Equal reports whether two placements have the same arcs.
func (p Placement) Equal(other Placement) bool {
	return slices.EqualFunc(p, other, func(a, b Arc) bool { return a.Slots == b.Slots && slices.Equal(a.Nodes, b.Nodes) })
}

// Within returns the arcs that have any of the given slots.
func (p Placement) Within(slots Range) Placement {
	first := sort.Search(len(p), func(i int) bool { return p[i].Slots.End > slots.First })
	return p[first:max(first, sort.Search(len(p), func(i int) bool { return p[i].Slots.First >= slots.End }))]
}

// NodesAt returns the nodes of a slot, or nil if the placement is empty.
func (p Placement) NodesAt(slot int) []string {
	if arcs := p.Within(Range{slot, slot + 1}); len(arcs) > 0 {
		return arcs[0].Nodes
	}
	return nil
}

// Held returns the number of slots of each node.
func (p Placement) Held() map[string]int {
	held := map[string]int{}
	for _, arc := range p {
		for _, node := range arc.Nodes {
			held[node] += arc.Slots.Len()
		}
	}
	return held
}

// Sets returns the distinct groups of nodes, each with the number of its slots, in the order of their first arcs.
func (p Placement) Sets() (sets [][]string, slots []int) {
	index := map[string]int{}
	for _, arc := range p {
		name := SetName(arc.Nodes)
		if _, known := index[name]; !known {
			index[name], sets, slots = len(sets), append(sets, arc.Nodes), append(slots, 0)
		}
		slots[index[name]] += arc.Slots.Len()
	}
	return sets, slots
}

// SetName returns a text that identifies a group of nodes, whatever their order.
func SetName(nodes []string) string { return strings.Join(slices.Sorted(slices.Values(nodes)), " ") }

// Replace gives the place of a node to another, which must have none.
func (p Placement) Replace(old, successor string) {
	for _, arc := range p {
		if i := slices.Index(arc.Nodes, old); i >= 0 {
			arc.Nodes[i] = successor
			slices.Sort(arc.Nodes)
		}
	}
}

// MovesTo returns the number of slots that nodes must receive to get from p to next.
func (p Placement) MovesTo(next Placement) (slots int) {
	for _, to := range next {
		slots += to.Slots.Len() * len(to.Nodes)
		for _, from := range p.Within(to.Slots) {
			slots -= from.Slots.Overlap(to.Slots) * common(from.Nodes, to.Nodes)
		}
	}
	return slots
}

// add appends an arc, or extends the last one if that has the same nodes.
func (p Placement) add(slots Range, nodes []string) Placement {
	nodes = slices.Sorted(slices.Values(nodes))
	switch last := len(p) - 1; {
	case slots.Len() == 0:
	case last >= 0 && slices.Equal(p[last].Nodes, nodes):
		p[last].Slots.End = slots.End
	default:
		p = append(p, Arc{slots, nodes})
	}
	return p
}

// common returns the number of elements of a that are in b.
func common[T comparable](a, b []T) (n int) {
	for _, x := range a {
		if slices.Contains(b, x) {
			n++
		}
	}
	return n
}
