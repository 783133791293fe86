package node

import (
	"slices"
	"sync/atomic"
)

// shardTable assigns partitions to shards. A node has few partitions, whose numbers can be anything, so each goes to a shard that has the
// fewest. It stays there until the process ends.
type shardTable struct {
	byPartition atomic.Pointer[[]int] // the shard's index plus one, or 0; replaced by assign
}

// of returns the index of a partition's shard. That is arbitrary, but valid, if it has none.
func (t *shardTable) of(partition uint32) int {
	if all := t.byPartition.Load(); all != nil && int(partition) < len(*all) {
		return max((*all)[partition]-1, 0)
	}
	return 0
}

// assign gives a partition one of so many shards, unless it has one. Calls must not be concurrent.
func (t *shardTable) assign(partition uint32, shards int, isRemoved func(partition uint32) bool) {
	var all []int
	if old := t.byPartition.Load(); old != nil {
		all = slices.Clone(*old)
	}
	all = append(all, make([]int, max(int(partition)+1-len(all), 0))...)
	if all[partition] != 0 {
		return
	}
	count := make([]int, shards)
	for p, shard := range all {
		if shard != 0 && !isRemoved(uint32(p)) {
			count[shard-1]++
		}
	}
	all[partition] = slices.Index(count, slices.Min(count)) + 1
	t.byPartition.Store(&all)
}
