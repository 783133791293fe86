package store

// Positions returns the number of positions that At accepts. It is never zero and is proportional to the number of
// keys: with more than a hundred keys, there are fewer than 20 positions per key.
func (tb *table) Positions() uint64 {
	return uint64(len(tb.index.directory)) * uint64(tb.index.maxSegmentSlots)
}

// At returns the key, expired or not, at a position below Positions. Most positions are empty. Each key has exactly one
// position, so random positions sample the keys uniformly. Any write may change the positions. The caller must hold the
// read lock.
func (tb *table) At(pos uint64) (key []byte, item Item, ok bool) {
	x := &tb.index
	at, slot := pos/uint64(x.maxSegmentSlots), pos%uint64(x.maxSegmentSlots)
	seg := &x.segments[x.directory[at]]
	// Count a segment only at its first directory entry.
	if at&(1<<(x.depth-seg.depth)-1) != 0 || slot >= uint64(len(seg.slots)) {
		return nil, Item{}, false
	}
	r := tb.ownRecord(seg.slots[slot])
	if r == nil {
		return nil, Item{}, false
	}
	return r.key(), r.item(), true
}
