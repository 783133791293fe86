package store

// Followers see no reads, so they would spill the values that are hottest on the leader. The leader therefore reports the keys that are
// read by their tags, which are the same on all replicas. A tag that matches the wrong key only keeps another value in memory.

// TakeHot appends the tags of keys that have been read since they were last taken, and whose values are in memory. It continues at the
// index segment from, stops after about limit tags, and returns where to continue. The read lock is sufficient.
func (ti *Tiering) TakeHot(tags []uint32, from, limit int) (_ []uint32, next int) {
	next = ti.keys.index.takeMarked(unreported, from, limit, func(e entry, _ use) bool {
		r := ti.keys.ownRecord(e)
		if r == nil || !ti.isSpillable(r) {
			return false
		}
		tags = append(tags, e.tag())
		return true
	})
	return tags, next
}

// CollectHot marks the keys with the given tags as used, and starts a transfer that recalls the cold ones. It returns the tags that did
// not fit. The caller must hold the write lock.
func (ti *Tiering) CollectHot(t *Transfer, tags []uint32) (rest []uint32) {
	for t.reset(ti); len(tags) > 0 && !t.isFull(); tags = tags[1:] {
		t.work += transferWork / transferItems
		tag := tags[0] & (1<<tagBits - 1) // it comes from another node
		seg := &ti.keys.index.segments[ti.keys.index.segmentOf(tag)]
		if i := seg.slotOf(tag); i >= 0 {
			seg.uses.set(i, seg.uses.get(i)|recentlyUsed)
			if r := ti.keys.ownRecord(seg.slots[i]); r != nil && r.isCold() && int64(r.ref().Length) <= ti.tier.loadLimit {
				t.add(stubID{ref: r.ref(), key: r.key()}, nil)
			}
		}
	}
	return tags
}
