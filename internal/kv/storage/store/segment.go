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
	uses  *useTable // nil unless the store has an eviction policy
	count int
	depth uint8  // length of the prefix in bits
	epoch uint32 // if below the index's epoch, the slots may be shared with a snapshot
	// earliest is a lower bound on the expiry times in the segment.
	earliest int64
}

func newSegment(slots int, depth uint8, epoch uint32) segment {
	return segment{slots: make([]entry, slots), depth: depth, epoch: epoch, earliest: noExpiry}
}

// derive returns an empty segment that will hold some of g's keys.
func (s *segment) derive(slots int, depth uint8, epoch uint32) segment {
	n := newSegment(slots, depth, epoch)
	if n.earliest = s.earliest; s.uses != nil {
		n.uses = newUseTable(slots)
	}
	return n
}

// full reports whether the segment has reached its maximum load factor.
func (s *segment) full() bool { return isFull(s.count, len(s.slots)) }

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
func (s *segment) home(tag uint32) int {
	return int(uint64(tag*0x9E3779B1) * uint64(len(s.slots)) >> 32)
}

// tagAfter returns the first tag of the next segment in hash order, given any tag of this one. After the last segment, it is 0.
func (s *segment) tagAfter(tag uint32) uint32 {
	span := uint32(1) << (tagBits - s.depth)
	return (tag&^(span-1) + span) % CursorEnd
}

// nextSlot returns the slot after i in a probe sequence.
func (s *segment) nextSlot(i int) int {
	if i++; i < len(s.slots) {
		return i
	}
	return 0
}

// distance returns the number of probe steps from one slot to another.
func (s *segment) distance(from, to int) int {
	if to < from {
		to += len(s.slots)
	}
	return to - from
}

// insert adds a new entry. The segment must not be full.
func (s *segment) insert(e entry, u use) {
	i := s.home(e.tag())
	for s.slots[i] != 0 {
		i = s.nextSlot(i)
	}
	s.slots[i] = e
	s.uses.set(i, u)
	s.count++
}

// remove empties slot i and moves later entries of the cluster back.
func (s *segment) remove(i int) {
	s.count--
	for j := i; ; {
		j = s.nextSlot(j)
		e := s.slots[j]
		if e == 0 {
			break
		}
		// e may move to i if its home is not in the cyclic range (i, j].
		if s.distance(s.home(e.tag()), j) >= s.distance(i, j) {
			s.slots[i] = e
			s.uses.set(i, s.uses.get(j))
			i = j
		}
	}
	s.slots[i] = 0
}

// resized returns a copy of the segment with a different number of slots.
func (s *segment) resized(slots int, epoch uint32) segment {
	n := s.derive(slots, s.depth, epoch)
	for i, e := range s.slots {
		if e != 0 {
			n.insert(e, s.uses.get(i))
		}
	}
	return n
}

// split returns the two halves of the segment.
func (s *segment) split(epoch uint32) (zero, one segment) {
	depth, ones := s.depth+1, 0
	for _, e := range s.slots {
		ones += int(e.tag() >> (tagBits - depth) & 1) // an empty slot adds 0
	}
	zero, one = s.derive(slotsFor(s.count-ones), depth, epoch), s.derive(slotsFor(ones), depth, epoch)
	for i, e := range s.slots {
		switch {
		case e == 0:
		case e.tag()>>(tagBits-depth)&1 == 0:
			zero.insert(e, s.uses.get(i))
		default:
			one.insert(e, s.uses.get(i))
		}
	}
	return zero, one
}
