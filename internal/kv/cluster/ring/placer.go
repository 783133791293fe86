package ring

import (
	"cmp"
	"slices"
)

// placer holds a placement while it is computed. It refers to members, zones and partitions by index.
type placer struct {
	ring       *Ring
	partitions int
	points     []uint64 // by partition: the point of its first slot
	clockwise  []int    // partitions in the order of their points
	rf         int
	low, high  []int // by zone: minimum and maximum replicas of one partition

	share []float64 // by member: its fair share of the replicas
	floor []int     // by member: below this, it receives replicas
	ceil  []int     // by member: new replicas fill it up to this
	bound []int     // by member: above this, replicas are moved away

	previous [][]int // by partition, members only
	had      []bool  // [partition*members+member]: in previous
	current  [][]int
	has      []bool
	inZone   []int   // [partition*zones+zone]: replicas in current
	held     [][]int // by member: partitions in current
	added    []int   // by member: number of partitions in current only
	removed  []int   // by member: number of partitions in previous only

	distances [][]uint64 // by member, by partition; computed lazily
}

func newPlacer(r *Ring, in AssignInput) *placer {
	ranges := in.ranges()
	n, partitions := len(r.members), len(ranges)
	pl := &placer{
		ring: r, partitions: partitions, rf: min(in.ReplicationFactor, n),
		floor: make([]int, n), ceil: make([]int, n), bound: make([]int, n),
		previous: make([][]int, partitions), current: make([][]int, partitions),
		had: make([]bool, partitions*n), has: make([]bool, partitions*n),
		inZone: make([]int, partitions*r.zones), held: make([][]int, n),
		distances: make([][]uint64, n), added: make([]int, n), removed: make([]int, n),
	}
	pl.initPoints(ranges)
	pl.low, pl.high = zoneLimits(r.zoneSizes(), pl.rf)
	pl.share = shares(r, pl.low, pl.high, partitions, pl.rf)
	loadBound := in.LoadBound
	if loadBound == 0 {
		loadBound = DefaultLoadBound
	}
	for m, share := range pl.share {
		pl.floor[m], pl.ceil[m], pl.bound[m] = integerBounds(share, loadBound)
	}
	index := make(map[string]int, n)
	for i, m := range r.members {
		index[m.ID] = i
	}
	for p := range min(partitions, len(in.Previous)) {
		for _, name := range in.Previous[p] {
			if m, ok := index[name]; ok && !pl.had[p*n+m] {
				pl.had[p*n+m] = true
				pl.removed[m]++
				pl.previous[p] = append(pl.previous[p], m)
			}
		}
		// Add replicas in member order, so that the placement does not depend on the leader: a plan must not change
		// when leadership does.
		for _, m := range slices.Sorted(slices.Values(pl.previous[p])) {
			pl.add(p, m)
		}
	}
	return pl
}

// initPoints computes the partitions' points on the ring.
func (pl *placer) initPoints(ranges []Range) {
	for p, slots := range ranges {
		pl.points = append(pl.points, slotPoint(uint16(slots.First)))
		pl.clockwise = append(pl.clockwise, p)
	}
	slices.SortStableFunc(pl.clockwise, func(a, b int) int { return cmp.Compare(pl.points[a], pl.points[b]) })
}

func (pl *placer) load(m int) int { return len(pl.held[m]) }

// surplus returns the number of replicas that m holds beyond its share.
func (pl *placer) surplus(m int) float64 { return float64(pl.load(m)) - pl.share[m] }

func (pl *placer) zoneCount(p, z int) int { return pl.inZone[p*pl.ring.zones+z] }

func (pl *placer) add(p, m int) {
	pl.has[p*len(pl.held)+m] = true
	pl.inZone[p*pl.ring.zones+pl.ring.zone[m]]++
	pl.held[m] = append(pl.held[m], p)
	pl.current[p] = append(pl.current[p], m)
	if pl.had[p*len(pl.held)+m] {
		pl.removed[m]--
	} else {
		pl.added[m]++
	}
}

func (pl *placer) remove(p, m int) {
	pl.has[p*len(pl.held)+m] = false
	pl.inZone[p*pl.ring.zones+pl.ring.zone[m]]--
	pl.held[m] = without(pl.held[m], p)
	pl.current[p] = without(pl.current[p], m)
	if pl.had[p*len(pl.held)+m] {
		pl.removed[m]++
	} else {
		pl.added[m]--
	}
}

func without(list []int, v int) []int {
	i := slices.Index(list, v)
	return slices.Delete(list, i, i+1)
}

// shrink drops the excess replicas of p, overall or in a zone, until the missing ones can be added without violating
// the zone spread.
func (pl *placer) shrink(p int) {
	for {
		crowded, missing := false, 0
		for z := range pl.ring.zones {
			count := pl.zoneCount(p, z)
			crowded = crowded || count > pl.high[z]
			missing += max(0, pl.low[z]-count)
		}
		if !crowded && len(pl.current[p])+missing <= pl.rf {
			return
		}
		worst := -1
		for _, m := range pl.current[p] {
			count, z := pl.zoneCount(p, pl.ring.zone[m]), pl.ring.zone[m]
			if crowded && count <= pl.high[z] || count <= pl.low[z] {
				continue
			}
			if worst < 0 || pl.dropsBefore(p, m, worst) {
				worst = m
			}
		}
		pl.remove(p, worst)
	}
}

// dropsBefore reports whether p should lose its replica on a before the one on b: first on the more loaded node, then
// on the less preferred one. Leadership is deliberately ignored. The coordinator transfers leadership before it removes
// a replica and replans in between, so a plan that depended on the leader would never converge.
func (pl *placer) dropsBefore(p, a, b int) bool {
	if sa, sb := pl.surplus(a), pl.surplus(b); sa != sb {
		return sa > sb
	}
	return pl.distance(p, a) > pl.distance(p, b)
}

// distance returns the distance of member m from the point of partition p; see Ring.distances.
func (pl *placer) distance(p, m int) uint64 {
	if pl.distances[m] == nil {
		pl.distances[m] = pl.ring.distances(pl.points, pl.clockwise, m)
	}
	return pl.distances[m][p]
}

// fill adds the replicas that p lacks, in order of preference, skipping members that already have their share.
func (pl *placer) fill(p int) {
	for len(pl.current[p]) < pl.rf {
		belowFloor, belowCeil, least := -1, -1, -1
		pl.ring.walk(pl.points[p], func(m int) bool {
			switch {
			case !pl.fits(p, m):
			case pl.load(m) < pl.floor[m]:
				belowFloor = m
				return false
			case belowCeil < 0 && pl.load(m) < pl.ceil[m]:
				belowCeil = m
			case least < 0 || pl.surplus(m) < pl.surplus(least):
				least = m
			}
			return true
		})
		switch {
		case belowFloor >= 0:
			pl.add(p, belowFloor)
		case belowCeil >= 0:
			pl.add(p, belowCeil)
		default:
			pl.add(p, least) // rebalance will move it
		}
	}
}

// fits reports whether m can take another replica of p: it has none yet, and every zone can still reach its minimum.
func (pl *placer) fits(p, m int) bool {
	z := pl.ring.zone[m]
	if pl.has[p*len(pl.held)+m] || pl.zoneCount(p, z) >= pl.high[z] {
		return false
	}
	missing := 0
	for other := range pl.ring.zones {
		count := pl.zoneCount(p, other)
		if other == z {
			count++
		}
		missing += max(0, pl.low[other]-count)
	}
	return len(pl.current[p])+1+missing <= pl.rf
}

// ordered returns the members of p: first the previous ones in their previous order, then the new ones in order of
// preference.
func (pl *placer) ordered(p int) []int {
	n := len(pl.held)
	out := make([]int, 0, pl.rf)
	for _, m := range pl.previous[p] {
		if pl.has[p*n+m] {
			out = append(out, m)
		}
	}
	kept := len(out)
	for _, m := range pl.current[p] {
		if !pl.had[p*n+m] {
			out = append(out, m)
		}
	}
	slices.SortFunc(out[kept:], func(a, b int) int {
		da, db := pl.distance(p, a), pl.distance(p, b)
		switch {
		case da < db:
			return -1
		case da > db:
			return 1
		}
		return a - b
	})
	return out
}
