package backup

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// cover says which entries are in the place: for each partition, stretches of its log, in order,
// with holes between them. made are the partitions that they tell to split from others, and when.
type cover struct {
	stretches map[uint32][]stretch
	made      map[uint32]cluster.Millis
}

func newCover() cover { return cover{map[uint32][]stretch{}, map[uint32]cluster.Millis{}} }

type stretch struct {
	first, last uint64
	through     cluster.Millis // see LogPart
}

// add takes note of a part.
func (c cover) add(p LogPart) {
	c.join(p.Partition, stretch{p.First, p.Last, p.Through})
	for _, m := range p.Made {
		c.made[m.Partition] = m.At
	}
}

// join puts a stretch beside others and unites those that touch.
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

// addAll takes over what another cover has.
func (c cover) addAll(other cover) {
	for partition, stretches := range other.stretches {
		for _, s := range stretches {
			c.join(partition, s)
		}
	}
	maps.Copy(c.made, other.made)
}

// bridgeTo assumes that each partition's log continues without a gap from the end of c to the start of a later cover.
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

// from returns how far the log of a partition goes on after an entry without a hole: its last entry
// and the moment before which it has everything. hole tells whether there are entries behind one.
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

// goesOn is from for a partition that a backup has, or that was split from one since. exists is false if neither is so.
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

// after returns until when everything can be restored that was written after a backup, and whether
// there is a hole that only another backup can mend.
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
