package store

import "github.com/ringkv/ringkv/internal/kv/ring"

// Pruning work is measured in index entries. Reading a record costs as much as entriesPerRecord entries, and copying
// bytesPerEntry bytes costs as much as one.
const (
	entriesPerRecord = 16
	bytesPerEntry    = 32
)

// IsPruned reports whether Prune has nothing to do. The caller must hold the read lock.
func (s *Store) HasPruned() bool { return s.apart.keys == 0 }

// Prune removes from the index the keys that Split assigned to another store. It does about as much work as reading
// limit records, and reports whether more remains. The caller must hold the write lock.
func (s *Store) Prune(limit int) (more bool) {
	if s.HasPruned() {
		return false
	}
	for work := 0; work/entriesPerRecord < limit && !s.HasPruned(); s.apart.next++ {
		if int(s.apart.next) >= len(s.index.segments) {
			s.apart.next = 0 // concurrent writes have moved some keys to segments already pruned
		}
		work += s.pruneSegment(s.apart.next)
	}
	s.endPruning()
	return !s.HasPruned()
}

// endPruning releases the resources that only foreign keys needed, once none is left.
func (s *Store) endPruning() {
	if !s.HasPruned() {
		return
	}
	s.arena.vacateAll()
	if s.index.pack() {
		s.expiry.position = 0
	}
	s.reclaimed(0)
}

// releaseForeignBytes accounts for freed bytes that may have belonged to another store.
func (s *Store) reclaimed(bytes int) {
	if s.apart.bytes = max(0, s.apart.bytes-int64(bytes)); s.HasPruned() && !s.HasDoomed() {
		s.apart.bytes = 0
	}
}

// pruneSegment prunes one segment and any that it then merges with. It returns the work done, in entries. It moves the
// store's own records out of shared chunks, so that those chunks can be freed entirely.
func (s *Store) pruneSegment(n uint32) (work int) {
	var room [maxSlots]entry
	for {
		g := &s.index.segments[n]
		kept, tag, moved := room[:0], uint32(0), false
		work += 1 + g.count
		for _, e := range g.slots {
			if e == 0 {
				continue
			}
			tag = e.tag()
			c := &s.arena.chunks[e.location().chunk()]
			if c.data == nil {
				continue
			}
			if !c.isWithin(s.apart.own) {
				r := s.arena.record(e.location())
				work += entriesPerRecord + r.size()/bytesPerEntry
				if s.apart.has(r.key()) {
					s.pruneRecord(e.location(), r)
					continue
				}
				if c.epoch < s.index.lent {
					e, moved = s.move(e, r), true
				}
			}
			kept = append(kept, e)
		}
		if len(kept) == g.count && !moved {
			return work
		}
		s.apart.keys -= g.count - len(kept)
		s.index.refill(n, kept)
		if !s.index.merge(n, tag) {
			return work
		}
		s.noteMove(&s.index.segments[n])
	}
}

// pruneRecord releases a foreign record in a shared chunk.
func (s *Store) pruneRecord(l location, r record) {
	if !ring.IsMarked(r.key()) {
		s.expiry.forget(r.expireAt())
	}
	if r.kind() != String {
		s.collections[r.kind()]--
		s.doomTrees(r)
	}
	s.reclaimed(r.size())
	s.release(l, r)
}
