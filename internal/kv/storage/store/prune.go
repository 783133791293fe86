package store

import "github.com/ringkv/ringkv/internal/kv/cluster/ring"

// Pruning work is measured in index entries. Reading a record costs as much as entriesPerRecord entries, and copying
// bytesPerEntry bytes costs as much as one.
const (
	entriesPerRecord = 16
	bytesPerEntry    = 32
)

// IsPruned reports whether Prune has nothing to do. The caller must hold the read lock.
func (sl *Slots) IsPruned() bool { return sl.keys.splitLeftovers.keys == 0 }

// Prune removes from the index the keys that Store.Split assigned to another store. It does about as much work as reading
// limit records, and reports whether more remains. The caller must hold the write lock.
func (sl *Slots) Prune(limit int) (more bool) {
	if sl.IsPruned() {
		return false
	}
	for work := 0; work/entriesPerRecord < limit && !sl.IsPruned(); sl.next++ {
		if int(sl.next) >= len(sl.keys.index.segments) {
			sl.next = 0 // concurrent writes have moved some keys to segments already pruned
		}
		work += sl.pruneSegment(sl.next)
		sl.keys.swap.relieve()
	}
	sl.endPruning()
	return !sl.IsPruned()
}

// endPruning releases the resources that only foreign keys needed, once none is left.
func (sl *Slots) endPruning() {
	if !sl.IsPruned() {
		return
	}
	sl.keys.arena.recycleDropped()
	if sl.keys.index.pack() {
		sl.keys.expiry.position = 0
	}
	sl.keys.releaseForeignBytes(0)
}

// releaseForeignBytes accounts for freed bytes that may have belonged to another store.
func (tb *table) releaseForeignBytes(bytes int) {
	if tb.splitLeftovers.bytes = max(0, tb.splitLeftovers.bytes-int64(bytes)); tb.splitLeftovers.keys == 0 && !tb.HasGarbageTrees() {
		tb.splitLeftovers.bytes, tb.splitLeftovers.tableBytes = 0, 0
	}
}

// pruneSegment prunes one segment and any that it then merges with. It returns the work done, in entries. It moves the
// store's own records out of shared chunks, so that those chunks can be freed entirely.
func (sl *Slots) pruneSegment(n uint32) (work int) {
	var buf [maxSlots]entry
	for {
		seg := &sl.keys.index.segments[n]
		kept, tag, moved := buf[:0], uint32(0), false
		work += 1 + seg.count
		for _, e := range seg.slots {
			if e == 0 {
				continue
			}
			tag = e.tag()
			c := &sl.keys.arena.chunks[e.location().chunk()]
			if c.data == nil {
				continue
			}
			if !c.isWithin(sl.keys.splitLeftovers.own) {
				r := sl.keys.arena.record(e.location())
				work += entriesPerRecord + r.size()/bytesPerEntry
				if sl.keys.splitLeftovers.has(r.key()) {
					sl.pruneRecord(e.location(), r)
					continue
				}
				if c.epoch < sl.keys.index.splitEpoch {
					e, moved = sl.keys.move(e, r), true
				}
			}
			kept = append(kept, e)
		}
		if len(kept) == seg.count && !moved {
			return work
		}
		sl.keys.splitLeftovers.keys -= seg.count - len(kept)
		sl.keys.index.refill(n, kept)
		if !sl.keys.index.merge(n, tag) {
			return work
		}
		sl.keys.adjustSweepAfterMove(&sl.keys.index.segments[n])
	}
}

// pruneRecord releases a foreign record in a shared chunk.
func (sl *Slots) pruneRecord(l location, r record) {
	if !ring.IsSinglePartition(r.key()) {
		sl.keys.expiry.remove(r.expireAt())
		sl.keys.expiry.hashes -= r.expiringHashes()
	}
	if r.kind() != String {
		sl.keys.collections[r.kind()]--
		before := len(sl.keys.garbageTrees)
		if sl.keys.discardTrees(r); sl.tiering.tier != nil {
			for _, g := range sl.keys.garbageTrees[before:] {
				sl.keys.splitLeftovers.nodes += sl.keys.countNodes(g.node, g.height)
			}
		}
	}
	sl.keys.releaseForeignBytes(r.size())
	sl.keys.release(l, r)
}
