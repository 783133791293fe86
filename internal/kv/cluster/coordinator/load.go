package coordinator

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const (
	// saturatedPercent is the load of a shard at which its partition is worth splitting. Two partitions merge if their shards together have
	// less than relaxedPercent.
	saturatedPercent, relaxedPercent = 80, 50
	// minIdleCPUs is what a second busy shard needs, with the work that it causes elsewhere in the node.
	minIdleCPUs = 2
	// slotsPerBucket is the granularity, in hash slots, at which nodes count key accesses.
	slotsPerBucket = ring.Slots / cluster.HeatRanges
)

// needsSecondShard reports whether a split would let the group do more. Its leader's shard must be the limit, the node must have CPUs for
// another, the accesses must not be mostly for one key, and few commands may start to span partitions.
func (g *group) needsSecondShard() bool {
	if g.leader == nil || g.leader.ShardPercent < saturatedPercent {
		return false
	}
	s := g.leader.node.status
	all, most := g.v.accessRates(g.slots)
	parts := ring.Slots / g.slots.Len()
	return len(s.Replicas) < s.Shards && s.IdleCPUs >= minIdleCPUs && most < all*3/4 && ForecastTraffic(g.v.statuses(), parts, 2*parts) == nil
}

// needTwoShards reports whether one shard would be too little for two groups that have one each.
func needTwoShards(a, b *group) bool {
	percent := func(g *group) (highest int) {
		for _, r := range g.reports {
			if s := r.node.status; len(s.Replicas) <= s.Shards {
				highest = max(highest, r.ShardPercent)
			}
		}
		return highest
	}
	return percent(a) > 0 && percent(b) > 0 && percent(a)+percent(b) >= relaxedPercent
}

// accessRates returns the key accesses per second in some slots, and those in their busiest bucket, which no split can divide.
func (v *view) accessRates(slots ring.Range) (all, most float64) {
	var buckets [cluster.HeatRanges]float64
	for _, n := range v.nodes {
		for i, rate := range n.status.Load[:min(len(n.status.Load), len(buckets))] {
			shared := slots.Overlap(ring.Range{First: i * slotsPerBucket, End: (i + 1) * slotsPerBucket})
			buckets[i] += float64(rate) * float64(shared) / slotsPerBucket
		}
	}
	for _, rate := range buckets {
		all += rate
	}
	return all, slices.Max(buckets[:])
}

func (v *view) statuses() (all []*cluster.NodeStatus) {
	for _, n := range v.nodes {
		all = append(all, n.status)
	}
	return all
}
