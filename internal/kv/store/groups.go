package store

import (
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Records of neighbouring slots go into the same chunks, so that a split hands over whole chunks: nothing is copied, and
// nobody has to look at a key to know whose it is.
const (
	// The slots of a store are in up to 1<<maxGroupBits groups: enough for six splits.
	maxGroupBits = 6
	// anySlot is the group of records that have to be looked at anyway: those that lead to trees.
	anySlot = 1 << maxGroupBits
	// heavyBytes weigh as much as one more record.
	heavyBytes = 1024
)

// groupRecords is from how many records on a group is worth an open chunk. Tests of small stores lower it.
var groupRecords = 2048

// groups says which chunk takes the next record of a slot.
type groups struct {
	open [anySlot + 1]uint32 // by group; 0: none
	bits int                 // of the number of a group
	// Stores are not told their slots before they are filled. All so far differ from first in the lowest width bits only.
	first uint16
	width int
	begun bool
}

// groupsOf returns a single group of some slots, without a chunk.
func groupsOf(slots ring.Range) groups {
	return groups{first: uint16(slots.First), width: bits.Len(uint(slots.First ^ max(slots.End-1, 0))), begun: true}
}

// of returns the group of a slot.
func (g *groups) of(slot uint16) int {
	if !g.begun {
		g.first, g.begun = slot, true
	}
	if width := bits.Len16(slot ^ g.first); width > g.width {
		if g.width = width; g.bits > 0 {
			g.close()
		}
	}
	return int(slot) >> max(0, g.width-g.bits) & (g.count() - 1)
}

func (g *groups) count() int { return 1 << min(g.bits, g.width) }

// close has all further records go into new chunks.
func (g *groups) close() { clear(g.open[:]) }

// fit makes as many groups as suit so many records, and tells whether that has closed chunks. Their number is slow to
// fall, so that it does not go to and fro.
func (g *groups) fit(records int, bytes int64) bool {
	worth := (records + int(bytes/heavyBytes)) / groupRecords
	suit := min(bits.Len(uint(worth/2)), maxGroupBits)
	if suit == g.bits || suit == g.bits-1 && worth > 0 {
		return false
	}
	g.bits = suit
	g.close()
	return true
}

// isWithin tells whether all records of a chunk are of some slots, and isOutside whether none is.
func (c *chunk) isWithin(slots ring.Range) bool { return slots.Has(c.lowest) && slots.Has(c.highest) }

func (c *chunk) isOutside(slots ring.Range) bool {
	return int(c.highest) < slots.First || int(c.lowest) >= slots.End
}

// tally is what the live records of a chunk add to the counts of a store: it goes with them when they go all at once.
type tally struct {
	times       times // but for keys of whole databases, which have their own
	collections [kinds]int32
}

// isTallied tells whether a record counts in a tally.
func (r record) isTallied() bool { return r.expires() || r.kind() != String }

func (t *tally) add(r record) {
	if !ring.IsMarked(r.key()) {
		t.times.add(r.expireAt())
	}
	if r.kind() != String {
		t.collections[r.kind()]++
	}
}

func (t *tally) forget(r record) {
	if !ring.IsMarked(r.key()) {
		t.times.forget(r.expireAt())
	}
	if r.kind() != String {
		t.collections[r.kind()]--
	}
}
