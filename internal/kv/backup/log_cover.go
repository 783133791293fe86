package backup

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// coverage records which log entries are archived. ranges holds each partition's sorted, non-adjacent index ranges.
// splitAt holds the creation time of each partition that those entries split off.
type cover struct {
	stretches map[uint32][]stretch
	made      map[uint32]cluster.Millis
}

func newCover() cover { return cover{map[uint32][]stretch{}, map[uint32]cluster.Millis{}} }

type stretch struct {
	first, last uint64
	through     cluster.Millis // see LogPart
}

// add records a log part.
func (c cover) add(p LogPart) {
	c.join(p.Partition, stretch{p.First, p.Last, p.Through})
	for _, m := range p.Made {
		c.made[m.Partition] = m.At
	}
}

// addRange inserts a range, merging it with those that it overlaps or touches.
func (c cover) join(partition uint32, s stretch) {
	var apart []stretch
	for _, other := range c.stretches[partition] {
		if other.first > s.last+1 || s.first > other.last+1 {
			apart = append(apart, other)
			continue
		}
		s = stretch{min(s.first, other.first), max(s.last, other.last), max(s.through, other.through)}
	}
	i, _ := slices.BinarySearchFunc(apart, s, func(a, b stretch) int { return cmp.Compare(a.first, b.first) })
	c.stretches[partition] = slices.Insert(apart, i, s)
}

// addAll merges other into c.
func (c cover) addAll(other cover) {
	for partition, stretches := range other.stretches {
		for _, s := range stretches {
			c.join(partition, s)
		}
	}
	maps.Copy(c.made, other.made)
}

// bridgeTo assumes that each partition's log has no gap between the end of c and the start of later.
func (c cover) bridgeTo(later cover) {
	for partition, stretches := range later.stretches {
		bridge := stretch{last: max(stretches[0].first, 1) - 1}
		if own := c.stretches[partition]; len(own) > 0 {
			bridge.first = own[len(own)-1].last + 1
		}
		if bridge.first <= bridge.last {
			c.join(partition, bridge)
		}
		if _, known := c.made[partition]; !known {
			c.made[partition] = 0 // if a backup lacks the partition, a split created it in between
		}
	}
}

// contiguousFrom follows a partition's log from index up to the first gap. It returns the last index reached and the
// time up to which the log is complete. gap reports whether more entries exist beyond a gap.
func (c cover) from(partition uint32, index uint64, taken cluster.Millis) (last uint64, through cluster.Millis, hole bool) {
	last, through = index, taken
	for _, s := range c.stretches[partition] {
		if s.first > last+1 {
			return last, through, true
		}
		last, through = max(last, s.last), max(through, s.through)
	}
	return last, through, false
}

// partitionReach is contiguousFrom for a partition that is in the backup or was split off later. exists is false for
// any other partition.
func (c cover) goesOn(m *Manifest, d *ring.Division, partition uint32) (through cluster.Millis, hole, exists bool) {
	if int(partition) < len(m.Partitions) && d.Exists(partition) {
		_, through, hole = c.from(partition, m.Partitions[partition].Index, m.Taken)
		return through, hole, true
	}
	made, exists := c.made[partition]
	if exists {
		_, through, hole = c.from(partition, beforeLog, made)
	}
	return through, hole, exists
}

// restorableTo returns the latest time to which all partitions of a backup can be recovered, and whether the log has a
// gap that requires a new backup.
func (c cover) after(m *Manifest) (through cluster.Millis, hole bool) {
	partitions, d := map[uint32]bool{}, m.Division()
	for p := range m.Partitions {
		partitions[uint32(p)] = true
	}
	for p := range c.made {
		partitions[p] = true
	}
	through = math.MaxInt64
	for p := range partitions {
		if t, h, exists := c.goesOn(m, d, p); exists {
			through, hole = min(through, t), hole || h
		}
	}
	return through, hole
}
