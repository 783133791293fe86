package ring

import (
	"cmp"
	"math"
	"slices"
)

// replicaSet is a group of members that hold the same slots.
type replicaSet struct {
	members []int
	nodes   []string // their IDs
	weight  float64  // its part of the slots, from 0 to 1
	quota   int      // the number of slots that it gets
}

// epsilon absorbs floating-point errors in parts of the slots.
const epsilon = 1e-9

// chooseSets returns sets whose weights give each member its share.
//
// Each set gets the largest weight that leaves the rest solvable. That uses up a member's share, or forces a member or zone into all
// further sets, so there are no more sets than members and zones. If the members have equal shares and fill a whole number of sets, the
// sets are disjoint. This is the greedy form of the Birkhoff-von Neumann decomposition.
func (a *arranger) chooseSets() (sets []*replicaSet) {
	c := setChooser{arranger: a, unplaced: 1, lacking: slices.Clone(a.share)}
	nodes, slots := a.in.Partitions.Sets()
	for i := range nodes {
		c.groups = append(c.groups, holderGroup{a.indexes(nodes[i]), slots[i]})
	}
	for c.unplaced > 1.0/Slots/2 {
		members := c.next()
		s := &replicaSet{members: members, nodes: a.ring.names(members), weight: c.largestWeight(members)}
		for _, m := range members {
			c.lacking[m] -= s.weight
		}
		c.unplaced -= s.weight
		sets = append(sets, s)
	}
	return sets
}

// setChooser is the state of chooseSets.
type setChooser struct {
	*arranger
	unplaced float64   // the part of the slots that has no set yet
	lacking  []float64 // by member: what is left of its share
	groups   []holderGroup
}

// holderGroup is a group of members that hold some slots now.
type holderGroup struct {
	members []int
	slots   int
}

func (c *setChooser) lackingByZone() []float64 {
	sums := make([]float64, c.ring.zones)
	for m, lacking := range c.lacking {
		sums[c.ring.zone[m]] += lacking
	}
	return sums
}

// next returns the members of the next set.
func (c *setChooser) next() (set []int) {
	low, high := slices.Clone(c.low), slices.Clone(c.high)
	for z, lacking := range c.lackingByZone() {
		if lacking >= float64(c.high[z])*c.unplaced-epsilon {
			low[z] = c.high[z]
		} else if lacking <= float64(c.low[z])*c.unplaced+epsilon {
			high[z] = c.low[z]
		}
	}
	order := c.ring.order(slotPoint(uint16((1 - c.unplaced) * Slots)))
	for len(set) < c.rf {
		best, bestRank := -1, []float64(nil)
		for _, m := range order {
			if !c.fits(set, m, low, high) {
				continue
			}
			if rank := c.rank(set, m); best < 0 || slices.Compare(rank, bestRank) > 0 {
				best, bestRank = m, rank
			}
		}
		set = append(set, best)
	}
	return set
}

// rank returns how well m suits an incomplete set, as numbers of decreasing importance. The ring breaks ties.
func (c *setChooser) rank(set []int, m int) []float64 {
	var urgency float64
	switch {
	case c.lacking[m] >= c.unplaced-epsilon: // it must be in all further sets
		urgency = 2
	case c.lacking[m] > epsilon:
		urgency = 1
	}
	kinship := []float64{0, 0, 0}
	for _, g := range c.groups {
		if !slices.Contains(g.members, m) {
			continue
		}
		available := len(slices.DeleteFunc(slices.Clone(g.members), func(other int) bool { return c.lacking[other] <= epsilon }))
		if k := []float64{float64(common(g.members, set)), float64(available), float64(g.slots)}; slices.Compare(k, kinship) > 0 {
			kinship = k
		}
	}
	return slices.Concat([]float64{urgency}, kinship, []float64{math.Round(c.lacking[m] * Slots)})
}

// largestWeight returns the largest weight of a set after which no member lacks more than is unplaced, and each zone can keep its limits.
func (c *setChooser) largestWeight(set []int) float64 {
	weight := c.unplaced
	for m, lacking := range c.lacking {
		if slices.Contains(set, m) {
			weight = min(weight, lacking)
		} else {
			weight = min(weight, c.unplaced-lacking)
		}
	}
	count := c.inZone(set)
	for z, lacking := range c.lackingByZone() {
		if count[z] > c.low[z] {
			weight = min(weight, (lacking-float64(c.low[z])*c.unplaced)/float64(count[z]-c.low[z]))
		}
		if count[z] < c.high[z] {
			weight = min(weight, (float64(c.high[z])*c.unplaced-lacking)/float64(c.high[z]-count[z]))
		}
	}
	return weight
}

// setQuotas turns the weights into numbers of slots.
func (a *arranger) setQuotas(sets []*replicaSet) {
	if unit := a.in.Unit; unit > 1 {
		round(sets, unit)
		loads := make([]float64, len(a.share))
		for _, s := range sets {
			for _, m := range s.members {
				loads[m] += float64(s.quota) / Slots
			}
		}
		if a.deviation(loads) <= tolerance {
			return
		}
	}
	if round(sets, 1); !a.in.Compact {
		a.spareSmallChanges(sets)
	}
}

// round sets the quotas to the nearest multiples of unit that add up to all slots.
func round(sets []*replicaSet, unit int) {
	left := Slots
	for _, s := range sets {
		s.quota = int(s.weight*Slots+0.01) / unit * unit
		left -= s.quota
	}
	remainder := func(s *replicaSet) float64 { return math.Round((s.weight*Slots - float64(s.quota)) * 100) }
	byRemainder := slices.SortedStableFunc(slices.Values(sets), func(a, b *replicaSet) int { return cmp.Compare(remainder(b), remainder(a)) })
	for _, s := range byRemainder[:left/unit] {
		s.quota += unit
	}
}

// spareSmallChanges lets most sets keep their slots if they are within tolerance of their quotas. The fullest or emptiest of them make up
// for the others, so that a few larger pieces move instead of many small ones.
func (a *arranger) spareSmallChanges(sets []*replicaSet) {
	held := map[string]int{}
	for _, arc := range a.in.Partitions {
		held[SetName(arc.Nodes)] += arc.Slots.Len()
	}
	var near []*replicaSet
	surplus, total := map[*replicaSet]float64{}, 0
	for _, s := range sets {
		if extra := held[SetName(s.nodes)] - s.quota; math.Abs(float64(extra)) < tolerance*float64(s.quota) {
			near, surplus[s], total = append(near, s), float64(extra)/float64(s.quota), total+extra
			s.quota += extra
		}
	}
	slices.SortStableFunc(near, func(a, b *replicaSet) int { return cmp.Compare(surplus[b]*float64(total), surplus[a]*float64(total)) })
	count, slots := 0, 0
	for ; count < len(near) && tolerance*float64(slots) < math.Abs(float64(total)); count++ {
		slots += near[count].quota
	}
	for _, s := range near[:count] {
		part := total * s.quota / slots
		total, slots, s.quota = total-part, slots-s.quota, s.quota-part
	}
}
