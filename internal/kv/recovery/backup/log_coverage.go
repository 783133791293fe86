package backup

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Coverage records which log entries are archived. ranges holds each partition's sorted, non-adjacent index ranges.
// SplitAt holds the creation time of each partition that those entries split off.
type Coverage struct {
	ranges  map[uint32][]indexRange
	SplitAt map[uint32]cluster.Millis
}

// NewCoverage returns the coverage of an empty log.
func NewCoverage() Coverage { return Coverage{map[uint32][]indexRange{}, map[uint32]cluster.Millis{}} }

type indexRange struct {
	first, last uint64
	through     cluster.Millis // see LogPart
}

// Add records a log part.
func (c Coverage) Add(p LogPart) {
	if p.Frozen {
		p.Through = frozenThrough
	}
	c.addRange(p.Partition, indexRange{p.First, p.Last, p.Through})
	for _, m := range p.Children {
		c.SplitAt[m.Partition] = m.At
	}
}

// addLost records a part whose entries are unreadable. They are a gap, unless another part has them.
func (c Coverage) addLost(p LogPart) {
	c.addRange(p.Partition, indexRange{first: p.Last + 1, last: p.Last})
}

// addRange inserts a range, merging it with those that it overlaps or touches.
func (c Coverage) addRange(partition uint32, s indexRange) {
	var apart []indexRange
	for _, other := range c.ranges[partition] {
		if other.first > s.last+1 || s.first > other.last+1 {
			apart = append(apart, other)
			continue
		}
		s = indexRange{min(s.first, other.first), max(s.last, other.last), max(s.through, other.through)}
	}
	i, _ := slices.BinarySearchFunc(apart, s, func(a, b indexRange) int { return cmp.Compare(a.first, b.first) })
	c.ranges[partition] = slices.Insert(apart, i, s)
}

// addAll merges other into c.
func (c Coverage) addAll(other Coverage) {
	for partition, ranges := range other.ranges {
		for _, s := range ranges {
			c.addRange(partition, s)
		}
	}
	maps.Copy(c.SplitAt, other.SplitAt)
}

// bridgeTo assumes that each partition's log has no gap between the end of c and the start of later.
func (c Coverage) bridgeTo(later Coverage) {
	for partition, ranges := range later.ranges {
		bridge := indexRange{last: max(ranges[0].first, 1) - 1}
		if own := c.ranges[partition]; len(own) > 0 {
			bridge.first = own[len(own)-1].last + 1
		}
		if bridge.first <= bridge.last {
			c.addRange(partition, bridge)
		}
		_, known := c.SplitAt[partition]
		if !known {
			c.SplitAt[partition] = 0 // if a backup lacks the partition, a split created it in between
		}
	}
}

// ContiguousFrom follows a partition's log from index up to the first gap. It returns the last index reached and the
// time up to which the log is complete. gap reports whether more entries exist beyond a gap.
func (c Coverage) ContiguousFrom(partition uint32, index uint64, taken cluster.Millis) (last uint64, through cluster.Millis, gap bool) {
	last, through = index, taken
	for _, s := range c.ranges[partition] {
		if s.first > last+1 {
			return last, through, true
		}
		last, through = max(last, s.last), max(through, s.through)
	}
	return last, through, false
}

// PartitionReach is ContiguousFrom for a partition that is in the backup or was split off later. exists is false for
// any other partition.
func (c Coverage) PartitionReach(m *Manifest, d *ring.SlotMap, partition uint32) (through cluster.Millis, gap, exists bool) {
	if int(partition) < len(m.Partitions) && d.Exists(partition) {
		_, through, gap = c.ContiguousFrom(partition, m.Partitions[partition].Index, m.Taken)
		return through, gap, true
	}
	made, exists := c.SplitAt[partition]
	exists = exists && !d.IsMerged(partition)
	if exists {
		_, through, gap = c.ContiguousFrom(partition, InitialIndex, made)
	}
	return through, gap, exists
}

// RestorableTo returns the latest time to which all partitions of a backup can be recovered, and whether the log has a
// gap that requires a new backup.
func (c Coverage) RestorableTo(m *Manifest) (through cluster.Millis, gap bool) {
	partitions, d := map[uint32]bool{}, m.SlotMap()
	for p := range m.Partitions {
		partitions[uint32(p)] = true
	}
	for p := range c.SplitAt {
		partitions[p] = true
	}
	through = math.MaxInt64
	for p := range partitions {
		t, h, exists := c.PartitionReach(m, d, p)
		if exists {
			through, gap = min(through, t), gap || h
		}
	}
	return through, gap
}
