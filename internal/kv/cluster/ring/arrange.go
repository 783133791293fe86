package ring

import (
	"math"
	"slices"
)

// ArrangeInput describes a cluster whose slots are placed on replica sets.
type ArrangeInput struct {
	// Partitions has one arc for each partition, with the nodes that hold it now. It is empty for a new cluster, unless Whole is set.
	Partitions   Placement
	Members      []Member
	VirtualNodes int
	// ReplicationFactor is the number of nodes in a set. With fewer members, there is one set of all of them.
	ReplicationFactor int
	// Whole is set if partitions cannot be split. The nodes then get their shares only as far as whole partitions allow.
	Whole bool
	// Unit, if not 0, is a number of slots. Arcs begin at its multiples, if that leaves the nodes within tolerance of their shares.
	Unit int
	// Compact gives each set one arc, however much data that moves.
	Compact bool
}

const (
	// loadBound is how far a node may be from its share before the placement changes.
	loadBound = 0.15
	// tolerance is how far a set may be from its share, so that a large cluster does not move many small pieces when it gets a node.
	tolerance = 0.1
	// wholeTolerance is how far the nodes may be from their shares before it is worth looking for a better placement of whole partitions.
	wholeTolerance = 0.03
	// compactSurcharge is how much more data may move to give each set one arc.
	compactSurcharge = 0.05
)

// Arrange places all slots on replica sets. It is deterministic, and does not depend on the order of the members. With no members, it
// returns nil.
//
// It first chooses few sets that give each node its share (sets.go), preferring nodes that hold the same slots now. It then divides the
// slots among these sets so that the least data moves (divide.go), or assigns whole partitions to them (pack.go).
func Arrange(in ArrangeInput) Placement {
	a := newArranger(in)
	if a.rf < 1 {
		return nil
	}
	sets := a.chooseSets()
	if in.Whole {
		return a.pack(sets)
	}
	a.setQuotas(sets)
	compact := a.compact(sets)
	if in.Compact || len(in.Partitions) == 0 {
		return compact
	}
	least := a.divide(sets)
	if float64(in.Partitions.MovesTo(compact)) <= (1+compactSurcharge)*float64(in.Partitions.MovesTo(least)) {
		return compact
	}
	return least
}

// Rearrange returns target if the cluster can keep it, and otherwise the result of Arrange. A possible target is replaced only by one that
// is better balanced, so repeated calls come to an end.
func Rearrange(target Placement, in ArrangeInput) Placement {
	a := newArranger(in)
	if sets, _ := target.Sets(); !a.isPossible(target) || in.Compact && !in.Whole && len(target) > len(sets) {
		return Arrange(in)
	}
	limit := loadBound
	if in.Whole {
		limit = wholeTolerance
	}
	before := a.loads(target)
	if a.deviation(before) <= limit {
		return target
	}
	if next := Arrange(in); a.imbalance(a.loads(next)) < (1-tolerance)*a.imbalance(before) {
		return next
	}
	return target
}

// Completer fills up sets of nodes. It builds the ring once, at its first use.
type Completer struct {
	in       ArrangeInput
	arranger *arranger
}

// NewCompleter returns a Completer for the members of in.
func NewCompleter(in ArrangeInput) *Completer { return &Completer{in: in} }

// Complete returns as many members as a set has, spread across the zones. It takes the first candidates that fit, and then follows the ring
// from a slot.
func (c *Completer) Complete(candidates []string, slot int) []string {
	if c.arranger == nil {
		c.arranger = newArranger(c.in)
	}
	a := c.arranger
	var chosen []int
	for _, m := range append(a.indexes(candidates), a.ring.order(slotPoint(uint16(slot)))...) {
		if a.fits(chosen, m, a.low, a.high) {
			chosen = append(chosen, m)
		}
	}
	return a.ring.names(chosen)
}

// arranger holds what all steps of Arrange need. It refers to members and zones by index.
type arranger struct {
	in        ArrangeInput
	ring      *Ring
	index     map[string]int
	rf        int
	low, high []int     // by zone: how many nodes of a set it has
	share     []float64 // by member: its part of the slots, from 0 to 1
}

func newArranger(in ArrangeInput) *arranger {
	r := New(in.Members, in.VirtualNodes)
	a := &arranger{in: in, ring: r, index: map[string]int{}, rf: min(in.ReplicationFactor, len(r.members))}
	for i, m := range r.members {
		a.index[m.ID] = i
	}
	a.low, a.high = zoneLimits(r.zoneSizes(), a.rf)
	a.share = shares(r, a.low, a.high, a.rf)
	return a
}

// indexes returns the members among some nodes.
func (a *arranger) indexes(nodes []string) (members []int) {
	for _, node := range nodes {
		if m, ok := a.index[node]; ok {
			members = append(members, m)
		}
	}
	return members
}

// inZone returns how many of some members are in each zone.
func (a *arranger) inZone(members []int) []int {
	count := make([]int, a.ring.zones)
	for _, m := range members {
		count[a.ring.zone[m]]++
	}
	return count
}

// fits reports whether m can join an incomplete set, so that each zone can still get between low and high of its nodes.
func (a *arranger) fits(set []int, m int, low, high []int) bool {
	count, needed := a.inZone(set), 0
	count[a.ring.zone[m]]++
	for z, n := range count {
		needed += max(n, low[z])
	}
	return !slices.Contains(set, m) && count[a.ring.zone[m]] <= high[a.ring.zone[m]] && needed <= a.rf
}

// isPossible reports whether a placement has all slots on complete sets of members, and cuts no partition that must stay whole.
func (a *arranger) isPossible(p Placement) bool {
	end := 0
	for _, arc := range p {
		var set []int
		for _, m := range a.indexes(arc.Nodes) {
			if a.fits(set, m, a.low, a.high) {
				set = append(set, m)
			}
		}
		if arc.Slots.First != end || len(set) != a.rf || len(arc.Nodes) != a.rf {
			return false
		}
		end = arc.Slots.End
	}
	return end == Slots && (!a.in.Whole || !slices.ContainsFunc(a.in.Partitions, func(arc Arc) bool { return len(p.Within(arc.Slots)) > 1 }))
}

// loads returns each member's part of the slots.
func (a *arranger) loads(p Placement) []float64 {
	loads := make([]float64, len(a.share))
	for node, slots := range p.Held() {
		loads[a.index[node]] = float64(slots) / Slots
	}
	return loads
}

// deviation returns the largest difference between a member's load and its share, relative to the share.
func (a *arranger) deviation(loads []float64) (worst float64) {
	for m, load := range loads {
		worst = max(worst, math.Abs(load/a.share[m]-1))
	}
	return worst
}

// imbalance returns the sum of the squared differences between the loads and the shares.
func (a *arranger) imbalance(loads []float64) (sum float64) {
	for m, load := range loads {
		sum += (load - a.share[m]) * (load - a.share[m])
	}
	return sum
}
