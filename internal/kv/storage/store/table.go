package store

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// table is the memory that holds the keys of a store. Its methods find, measure and move records, but cannot set or delete a key. It is
// all that the Evictor, Tiering and Slots see of their store.
type table struct {
	seed           uint64
	index          index
	arena          arena
	nodes          nodeTable     // tree nodes of large collections
	garbageTrees   []garbageTree // trees of deleted collections, not yet freed
	compact        compaction
	wantedDivisor  int      // see LimitGarbage
	pinned         int64    // size of the freed chunks that an open snapshot may still reference
	holders        *holders // nil until the first snapshot
	expiry         expiry
	collections    [NumKinds]int // number of keys of each non-string kind
	databases      databases
	slots          slotCounts
	splitLeftovers splitLeftovers
	undo           *undoLog // nil outside Begin and Commit or Rollback
	partial        *Partial // nil unless the store was created by NewPartial
	swap           *Swap    // nil unless the store was added to a Swap
}

// Len returns the number of keys, including expired ones. The caller must hold the read lock.
func (tb *table) Len() int { return tb.index.count - tb.splitLeftovers.keys }

// Bytes returns the size of all live data: keys, values, 16 to 31 bytes of overhead per record, and tree nodes. The
// caller must hold the read lock.
func (tb *table) Bytes() int64 { return max(0, tb.arena.live+tb.nodes.used-tb.splitLeftovers.bytes) }

// Head is like Get, but returns a cold item without its value, so it never needs the disk. The caller must hold the read lock.
func (tb *table) Head(key []byte) (Item, bool) {
	_, _, r := tb.find(key, wyhash.Sum64(key, tb.seed))
	if r == nil {
		return Item{}, false
	}
	return r.item(), true
}

// find returns a key's segment, slot and record. The record is nil if the key does not exist.
func (tb *table) find(key []byte, hash uint64) (n uint32, i int, r record) {
	tag := tagOf(hash)
	n = tb.index.segmentOf(tag)
	seg := &tb.index.segments[n]
	for i = seg.home(tag); ; i = seg.nextSlot(i) {
		e := seg.slots[i]
		if e == 0 {
			return 0, 0, nil
		}
		if e.tag() != tag {
			continue
		}
		if r = tb.arena.record(e.location()); r != nil && bytes.Equal(r.key(), key) {
			return n, i, r
		}
	}
}

// lookup is find for a caller that has no other use for the hash.
func (tb *table) lookup(key []byte) (n uint32, i int, r record) {
	return tb.find(key, wyhash.Sum64(key, tb.seed))
}

// ownRecord returns the record of an entry, or nil if the entry is empty or foreign.
func (tb *table) ownRecord(e entry) record {
	if e == 0 {
		return nil
	}
	if r := tb.arena.record(e.location()); r != nil && !tb.splitLeftovers.has(r.key()) {
		return r
	}
	return nil
}

// allocate reserves space for a record whose stored kind is given; see arena.allocate.
func (tb *table) allocate(size int, slot uint16, kind Kind, inspectOnSplit bool) (location, record) {
	if kind&coldKind != 0 {
		return tb.arena.allocateIn(stubGroup, size, 0, ring.Slots-1, tb.index.epoch)
	}
	return tb.arena.allocate(size, slot, inspectOnSplit, tb.index.epoch)
}

// release frees a record, and its chunk if no live record remains in it.
func (tb *table) release(l location, r record) {
	tb.countSaved(l, r)
	if tb.arena.release(l, r) {
		tb.freeChunk(l.chunk())
	}
}

func (tb *table) freeChunk(n uint32) {
	if tb.compact.victim == n {
		tb.compact = compaction{}
	}
	epoch := tb.arena.chunks[n].epoch
	(*treeNodes)(tb).accountPinned(epoch, tb.arena.free(n))
}

// isPinned reports whether a snapshot or another store may reference a chunk.
func (tb *table) isPinned(n uint32) bool {
	return tb.index.isShared(tb.arena.chunks[n].epoch)
}
