package store

import "math"

// entry is one key in the index; 0 is an empty slot.
//
//	63        37   36   35         0
//	+-----------+------+-----------+
//	|    tag    | expi |  location |
//	+-----------+------+-----------+
//
// The tag is the top 27 bits of the key's hash, including the bits that select the segment. A segment can therefore
// split and shrink without reading any keys. Two keys have the same tag with a probability of about 1 in 134 million,
// and are then distinguished by their records.
type entry uint64

const (
	tagBits      = 27
	locationBits = 36
	tagShift     = 64 - tagBits
	expiresBit   = entry(1) << locationBits
)

func makeEntry(tag uint32, l location, expires bool) entry {
	e := entry(tag)<<tagShift | entry(l)
	if expires {
		e |= expiresBit
	}
	return e
}

func (e entry) tag() uint32        { return uint32(e >> tagShift) }
func (e entry) location() location { return location(e & (expiresBit - 1)) }
func (e entry) expires() bool      { return e&expiresBit != 0 }

func tagOf(hash uint64) uint32 { return uint32(hash >> tagShift) }

const (
	minSlots = 8
	maxSlots = 256
	// moreSlots is the increment by which a segment grows. Doubling would leave it half empty.
	moreSlots = 32
	noExpiry  = math.MaxInt64
)

// segment is an open-addressing hash table, with linear probing, of the keys whose hash starts with its prefix. It uses
// backward-shift deletion, so there are no tombstones.
type segment struct {
	slots []entry
	count int
	depth uint8  // length of the prefix in bits
	epoch uint32 // if below the index's epoch, the slots may be shared with a snapshot
	// earliest is a lower bound on the expiry times in the segment.
	earliest int64
}

func newSegment(slots int, depth uint8, epoch uint32) segment {
	return segment{slots: make([]entry, slots), depth: depth, epoch: epoch, earliest: noExpiry}
}

// full reports whether the segment has reached its maximum load factor.
func (g *segment) full() bool { return isFull(g.count, len(g.slots)) }

func isFull(count, slots int) bool { return count >= slots*13/16 }

// slotsAfter returns the next size for a full segment that cannot split.
func slotsAfter(slots int) int {
	if slots >= maxSlots {
		return 2 * slots
	}
	return min(maxSlots, slots+min(slots, moreSlots))
}

// slotsFor returns the smallest segment size that holds count entries without being full.
func slotsFor(count int) int {
	slots := minSlots
	for isFull(count, slots) {
		slots = slotsAfter(slots)
	}
	return slots
}

// home returns the first slot of a tag's probe sequence. The multiplication spreads the tag's low bits, which are the
// only ones that differ in a deep segment.
func (g *segment) home(tag uint32) int {
	return int(uint64(tag*0x9E3779B1) * uint64(len(g.slots)) >> 32)
}

// nextSlot returns the slot after i in a probe sequence.
func (g *segment) nextSlot(i int) int {
	if i++; i < len(g.slots) {
		return i
	}
	return 0
}

// distance returns the number of probe steps from one slot to another.
func (g *segment) distance(from, to int) int {
	if to < from {
		to += len(g.slots)
	}
	return to - from
}

// insert adds a new entry. The segment must not be full.
func (g *segment) insert(e entry) {
	i := g.home(e.tag())
	for g.slots[i] != 0 {
		i = g.nextSlot(i)
	}
	g.slots[i] = e
	g.count++
}

// remove empties slot i and moves later entries of the cluster back.
func (g *segment) remove(i int) {
	g.count--
	for j := i; ; {
		j = g.nextSlot(j)
		e := g.slots[j]
		if e == 0 {
			break
		}
		// e may move to i if its home is not in the cyclic range (i, j].
		if g.distance(g.home(e.tag()), j) >= g.distance(i, j) {
			g.slots[i] = e
			i = j
		}
	}
	g.slots[i] = 0
}

// resized returns a copy of the segment with a different number of slots.
func (g *segment) resized(slots int, epoch uint32) segment {
	n := newSegment(slots, g.depth, epoch)
	n.earliest = g.earliest
	for _, e := range g.slots {
		if e != 0 {
			n.insert(e)
		}
	}
	return n
}

// split returns the two halves of the segment.
func (g *segment) split(epoch uint32) (zero, one segment) {
	depth, ones := g.depth+1, 0
	for _, e := range g.slots {
		ones += int(e.tag() >> (tagBits - depth) & 1) // an empty slot adds 0
	}
	zero, one = newSegment(slotsFor(g.count-ones), depth, epoch), newSegment(slotsFor(ones), depth, epoch)
	zero.earliest, one.earliest = g.earliest, g.earliest
	for _, e := range g.slots {
		switch {
		case e == 0:
		case e.tag()>>(tagBits-depth)&1 == 0:
			zero.insert(e)
		default:
			one.insert(e)
		}
	}
	return zero, one
}
