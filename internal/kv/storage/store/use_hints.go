package store

import "encoding/binary"

// A hint tells followers, which see no reads, that a key is in use on their leader. It is the key's tag and, in the two lowest bits, its
// count with an LFU policy or else 1, in hintBytes bytes, little endian.
const hintBytes = 4

func appendHint(hints []byte, e entry, u use, by scheme) []byte {
	if by != byFrequency {
		u = 1
	}
	return binary.LittleEndian.AppendUint32(hints, e.tag()<<2|uint32(u.count()))
}

// updateHinted replaces the use of each hinted key that exists with the result of fn.
func (x *Evictor) updateHinted(hints []byte, fn func(u use, by scheme, count use) use) {
	for ; len(hints) >= hintBytes; hints = hints[hintBytes:] {
		hint := binary.LittleEndian.Uint32(hints)
		tag := hint >> 2 % CursorEnd
		seg := &x.keys.index.segments[x.keys.index.segmentOf(tag)]
		if slot := seg.slotOf(tag); slot >= 0 {
			u := seg.uses.get(slot)
			seg.uses.set(slot, fn(u, x.schemeAt(seg.slots[slot], u), use(hint).count()))
			x.aging.noteUse()
		}
	}
}

// ApplyHints records the uses for which the leader spared keys in an eviction. It does nothing in the store that chose the victims. The
// caller must hold the write lock.
func (x *Evictor) ApplyHints(hints []byte) {
	if x == nil {
		return
	}
	if x.hasChosen {
		x.hasChosen = false
		return
	}
	x.updateHinted(hints, func(u use, by scheme, count use) use {
		return x.raised(u&^onProbation, by, count+1) // outlasts the keys that have only returned
	})
}

// TakeRaisedUses returns hints for the keys whose uses reads have raised since they were last taken. It continues at the index segment
// from, stops after about limit keys, and returns where to continue. The read lock is sufficient.
func (x *Evictor) TakeRaisedUses(from, limit int) (hints []byte, next int) {
	if x == nil {
		return nil, 0
	}
	next = x.keys.index.takeMarked(raisedByRead, from, limit, func(e entry, u use) bool {
		hints = appendHint(hints, e, u, x.schemeAt(e, u))
		return true
	})
	return hints, next
}

// RaiseUses applies the hints that TakeRaisedUses returned on another replica. The read lock is sufficient.
func (x *Evictor) RaiseUses(hints []byte) {
	if x != nil {
		x.updateHinted(hints, func(u use, by scheme, count use) use { return x.raised(u, by, max(u.count(), count)) })
	}
}
