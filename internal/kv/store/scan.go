package store

// CursorEnd is the exclusive upper bound of Scan's cursors.
const CursorEnd = 1 << tagBits

// Scan calls fn for about count keys, including expired ones, and returns the next cursor. The cursor 0 both starts and
// ends a scan. Every number below CursorEnd is a valid cursor.
//
// A key that exists throughout a scan is returned exactly once, because keys are scanned in hash order, which is
// independent of concurrent writes and the same on every replica. If fn returns false, the scan stops, and resuming
// from the returned cursor may repeat some keys.
//
// fn must not modify the store. The caller must hold the read lock.
func (s *Store) Scan(cursor uint64, count int, fn func(key []byte, item Item) bool) (next uint64) {
	seen, steps := 0, 0
	for cursor < CursorEnd && seen < count && steps < 10*count {
		from := uint32(cursor)
		g := &s.index.segments[s.index.segmentOf(from)]
		span := uint32(1) << (tagBits - g.depth)
		for _, e := range g.slots {
			// After a merge the segment also holds keys before the cursor.
			if e == 0 || e.tag() < from {
				continue
			}
			seen++
			if r := s.ownRecord(e); r != nil && !fn(r.key(), r.item()) {
				return cursor
			}
		}
		cursor = uint64(from&^(span-1)) + uint64(span)
		steps++
	}
	if cursor >= CursorEnd {
		return 0
	}
	return cursor
}
