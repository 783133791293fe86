package store

import "github.com/ringkv/ringkv/internal/kv/ring"

// Work is counted in entries of the index: a look at a record takes as long as entriesPerRecord of them, and to copy
// bytesPerEntry as long as one.
const (
	entriesPerRecord = 16
	bytesPerEntry    = 32
)

// HasPruned tells whether there is nothing for Prune. It needs the lock for reading.
func (s *Store) HasPruned() bool { return s.apart.keys == 0 }

// Prune takes keys that belong to another store since Split out of the index, for about as long as it takes to look at
// so many records. It tells whether there are more, and needs the lock for writing.
func (s *Store) Prune(limit int) (more bool) {
	if s.HasPruned() {
		return false
	}
	for work := 0; work/entriesPerRecord < limit && !s.HasPruned(); s.apart.next++ {
		if int(s.apart.next) >= len(s.index.segments) {
			s.apart.next = 0 // what was written meanwhile has moved some to where it had been
		}
		work += s.pruneSegment(s.apart.next)
	}
	s.endPruning()
	return !s.HasPruned()
}

// endPruning gives back what only the keys of others have needed, if none is left.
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

// reclaimed takes note of bytes that may have been another store's.
func (s *Store) reclaimed(bytes int) {
	if s.apart.bytes = max(0, s.apart.bytes-int64(bytes)); s.HasPruned() && !s.HasDoomed() {
		s.apart.bytes = 0
	}
}

// pruneSegment is Prune for one segment, and for those that it is joined with. It returns its work, in entries. The store's
// own records leave the chunks that it shares, so that these go altogether.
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

// pruneRecord gives up a record of another store in a chunk that both have.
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
