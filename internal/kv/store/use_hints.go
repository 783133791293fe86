package store

import "encoding/binary"

// A hint passes a key's use count from a leader to its followers, which see no reads. It is the key's tag and, in the two lowest bits,
// the count, in hintBytes bytes, little endian.
const hintBytes = 4

func appendHint(hints []byte, e entry, u use) []byte {
	return binary.LittleEndian.AppendUint32(hints, e.tag()<<2|uint32(u.count()))
}

// forEachHint calls fn with the position and the hinted count of each key that exists.
func (s *Store) forEachHint(hints []byte, fn func(uses *useTable, slot int, count use)) {
	for ; len(hints) >= hintBytes; hints = hints[hintBytes:] {
		hint := binary.LittleEndian.Uint32(hints)
		tag := hint >> 2 % CursorEnd
		seg := &s.index.segments[s.index.segmentOf(tag)]
		if slot := seg.slotOf(tag); slot >= 0 {
			fn(seg.uses, slot, use(hint).count())
		}
	}
}

// ApplyHints records the uses for which the leader spared keys in an eviction. It does nothing in the store that chose the victims. The
// caller must hold the write lock.
func (s *Store) ApplyHints(hints []byte) {
	x := s.evictor
	if x == nil {
		return
	}
	if x.hasChosen {
		x.hasChosen = false
		return
	}
	s.forEachHint(hints, func(uses *useTable, slot int, count use) {
		uses.set(slot, min(count+1, maxUses)) // outlasts the new keys, which are spared once
	})
}

// TakeRaisedUses returns hints for the keys whose counts reads have raised since they were last taken. It continues at the index segment
// from, stops after about limit keys, and returns where to continue. The read lock is sufficient.
func (s *Store) TakeRaisedUses(from, limit int) (hints []byte, next int) {
	if s.evictor == nil {
		return nil, 0
	}
	next = s.index.takeMarked(raisedByRead, from, limit, func(e entry, u use) bool {
		hints = appendHint(hints, e, u)
		return true
	})
	return hints, next
}

// RaiseUses applies the hints that TakeRaisedUses returned on another replica. The read lock is sufficient.
func (s *Store) RaiseUses(hints []byte) {
	s.forEachHint(hints, func(uses *useTable, slot int, count use) {
		u := uses.get(slot)
		uses.set(slot, u&^maxUses|max(u.count(), count))
	})
}
