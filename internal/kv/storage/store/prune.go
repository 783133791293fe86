package store

import "github.com/ringkv/ringkv/internal/kv/cluster/ring"

// Pruning work is measured in index entries. Reading a record costs as much as entriesPerRecord entries, and copying
// bytesPerEntry bytes costs as much as one.
const (
	entriesPerRecord = 16
	bytesPerEntry    = 32
)

// IsPruned reports whether Prune has nothing to do. The caller must hold the read lock.
func (s *Store) IsPruned() bool { return s.splitLeftovers.keys == 0 }

// Prune removes from the index the keys that Split assigned to another store. It does about as much work as reading
// limit records, and reports whether more remains. The caller must hold the write lock.
func (s *Store) Prune(limit int) (more bool) {
	if s.IsPruned() {
		return false
	}
	for work := 0; work/entriesPerRecord < limit && !s.IsPruned(); s.splitLeftovers.next++ {
		if int(s.splitLeftovers.next) >= len(s.index.segments) {
			s.splitLeftovers.next = 0 // concurrent writes have moved some keys to segments already pruned
		}
		work += s.pruneSegment(s.splitLeftovers.next)
	}
	s.endPruning()
	return !s.IsPruned()
}

// endPruning releases the resources that only foreign keys needed, once none is left.
func (s *Store) endPruning() {
	if !s.IsPruned() {
		return
	}
	s.arena.recycleDropped()
	if s.index.pack() {
		s.expiry.position = 0
	}
	s.releaseForeignBytes(0)
}

// releaseForeignBytes accounts for freed bytes that may have belonged to another store.
func (tb *table) releaseForeignBytes(bytes int) {
	if tb.splitLeftovers.bytes = max(0, tb.splitLeftovers.bytes-int64(bytes)); tb.splitLeftovers.keys == 0 && !tb.HasGarbageTrees() {
		tb.splitLeftovers.bytes, tb.splitLeftovers.tableBytes = 0, 0
	}
}

// pruneSegment prunes one segment and any that it then merges with. It returns the work done, in entries. It moves the
// store's own records out of shared chunks, so that those chunks can be freed entirely.
func (s *Store) pruneSegment(n uint32) (work int) {
	var buf [maxSlots]entry
	for {
		seg := &s.index.segments[n]
		kept, tag, moved := buf[:0], uint32(0), false
		work += 1 + seg.count
		for _, e := range seg.slots {
			if e == 0 {
				continue
			}
			tag = e.tag()
			c := &s.arena.chunks[e.location().chunk()]
			if c.data == nil {
				continue
			}
			if !c.isWithin(s.splitLeftovers.own) {
				r := s.arena.record(e.location())
				work += entriesPerRecord + r.size()/bytesPerEntry
				if s.splitLeftovers.has(r.key()) {
					s.pruneRecord(e.location(), r)
					continue
				}
				if c.epoch < s.index.splitEpoch {
					e, moved = s.move(e, r), true
				}
			}
			kept = append(kept, e)
		}
		if len(kept) == seg.count && !moved {
			return work
		}
		s.splitLeftovers.keys -= seg.count - len(kept)
		s.index.refill(n, kept)
		if !s.index.merge(n, tag) {
			return work
		}
		s.adjustSweepAfterMove(&s.index.segments[n])
	}
}

// pruneRecord releases a foreign record in a shared chunk.
func (s *Store) pruneRecord(l location, r record) {
	if !ring.HasDatabasePrefix(r.key()) {
		s.expiry.remove(r.expireAt())
	}
	if r.kind() != String {
		s.collections[r.kind()]--
		before := len(s.garbageTrees)
		if s.discardTrees(r); s.Tiering.tier != nil {
			for _, g := range s.garbageTrees[before:] {
				s.splitLeftovers.nodes += s.countNodes(g.node, g.height)
			}
		}
	}
	s.releaseForeignBytes(r.size())
	s.release(l, r)
}
