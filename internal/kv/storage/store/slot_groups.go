package store

import (
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Records of adjacent hash slots are stored in the same chunks, so that a split can hand over whole chunks without
// copying them or examining their keys.
const (
	// A store's slots are divided into up to 1<<maxGroupBits groups, which is enough for six splits.
	maxGroupBits = 6
	// anySlot is the group of the records that a split must examine anyway: those that reference trees.
	anySlot = 1 << maxGroupBits
	// stubGroup is the group of the cold records, which outlive the records around them. A split examines them too.
	stubGroup = anySlot + 1
	// bytesPerRecordWeight is how many bytes count as one extra record when sizing the groups.
	bytesPerRecordWeight = 1024
)

// groupRecords is the number of records that justifies an open chunk for a group. Tests with small stores lower it.
var groupRecords = 2048

// slotGroups maps each hash slot to the open chunk that takes its next record.
type slotGroups struct {
	open [stubGroup + 1]uint32 // open chunk by group, or 0
	bits int                   // width of a group number
	// A store is filled before it is told its slot range, so the range is inferred: all slots seen so far differ from
	// first only in the lowest width bits.
	first       uint16
	width       int
	initialized bool
}

// groupsOf returns a single group for a slot range, with no open chunk.
func groupsOf(slots ring.Range) slotGroups {
	return slotGroups{first: uint16(slots.First), width: bits.Len(uint(slots.First ^ max(slots.End-1, 0))), initialized: true}
}

// of returns the group of a slot.
func (g *slotGroups) of(slot uint16) int {
	if !g.initialized {
		g.first, g.initialized = slot, true
	}
	if width := bits.Len16(slot ^ g.first); width > g.width {
		if g.width = width; g.bits > 0 {
			g.close()
		}
	}
	return int(slot) >> max(0, g.width-g.bits) & (g.count() - 1)
}

func (g *slotGroups) count() int { return 1 << min(g.bits, g.width) }

// close closes all open chunks, so that later records go into new ones.
func (g *slotGroups) close() { clear(g.open[:]) }

// resize adapts the number of groups to the amount of data, and reports whether that closed the open chunks. The number
// decreases with hysteresis, to avoid oscillating.
func (g *slotGroups) resize(records int, bytes int64) bool {
	affordable := (records + int(bytes/bytesPerRecordWeight)) / groupRecords
	targetBits := min(bits.Len(uint(affordable/2)), maxGroupBits)
	if targetBits == g.bits || targetBits == g.bits-1 && affordable > 0 {
		return false
	}
	g.bits = targetBits
	g.close()
	return true
}

// isWithin reports whether all records of a chunk are in a slot range, and isOutside whether none is.
func (c *chunk) isWithin(slots ring.Range) bool { return slots.Has(c.minSlot) && slots.Has(c.maxSlot) }

func (c *chunk) isOutside(slots ring.Range) bool {
	return int(c.maxSlot) < slots.First || int(c.minSlot) >= slots.End
}

// tally is the contribution of a chunk's live records to the store's counters. It is subtracted when a split hands over
// the whole chunk.
type tally struct {
	times       expirySum // excludes keys of single-partition databases, which are counted separately
	collections [NumKinds]int32
}

// isTallied reports whether a record contributes to a tally.
func (r record) isTallied() bool { return r.expires() || r.storedKind() != String }

func (t *tally) add(r record) {
	if !ring.IsSinglePartition(r.key()) {
		t.times.add(r.expireAt())
		t.times.hashes += r.expiringHashes()
	}
	if r.kind() != String {
		t.collections[r.kind()]++
	}
}

func (t *tally) remove(r record) {
	if !ring.IsSinglePartition(r.key()) {
		t.times.remove(r.expireAt())
		t.times.hashes -= r.expiringHashes()
	}
	if r.kind() != String {
		t.collections[r.kind()]--
	}
}
