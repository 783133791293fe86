package coordinator

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const (
	// hotLoadFactor is the multiple of the average load at which a partition is hot.
	hotLoadFactor = 3
	// minHotRate is the minimum load, in key accesses per second, of a hot partition.
	minHotRate = 10_000
	// busyLeaderRate is the load, in key accesses per second, that should be spread over several leaders.
	busyLeaderRate = 50_000
	// slotsPerBucket is the granularity, in hash slots, at which nodes measure load.
	slotsPerBucket = ring.Slots / cluster.HeatRanges
)

// load holds cluster-wide key accesses per second for each bucket of hash slots.
type load [cluster.HeatRanges]float64

func (v *view) load() *load {
	l := new(load)
	for _, n := range v.nodes {
		if len(n.status.Load) != len(l) {
			continue // the load is negligible, or this version does not report it
		}
		for i, rate := range n.status.Load {
			l[i] += float64(rate)
		}
	}
	return l
}

// of returns the total load on slots and the load of the busiest bucket, which no split can divide.
func (l *load) of(slots ring.Range) (all, most float64) {
	for i, rate := range l {
		first := i * slotsPerBucket
		if shared := min(slots.End, first+slotsPerBucket) - max(slots.First, first); shared > 0 {
			rate *= float64(shared) / slotsPerBucket
			all, most = all+rate, max(most, rate)
		}
	}
	return all, most
}

// isHot reports whether g has far more load than average and splitting would divide it.
func (l *load) isHot(g *group) bool {
	return l.exceedsAndDivisible(g, l.hotRate(len(g.v.groups)))
}

// hotRate returns the load at which one of that many partitions is hot.
func (l *load) hotRate(partitions int) float64 {
	everything, _ := l.of(ring.AllSlots)
	return max(minHotRate, hotLoadFactor*everything/float64(partitions))
}

// isBusy reports whether g has so much load that its halves should have different leaders.
func (l *load) isBusy(g *group) bool { return l.exceedsAndDivisible(g, busyLeaderRate) }

// exceedsAndDivisible reports whether the load on g reaches limit and splitting would divide it. Splitting does not
// help if most of the load is on a single key.
func (l *load) exceedsAndDivisible(g *group, limit float64) bool {
	all, most := l.of(g.slots)
	return g.slots.Len() > slotsPerBucket && all >= limit && most < all*3/4
}
