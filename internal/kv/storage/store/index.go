package store

// maxDepth limits the directory to half a million segments, which leaves 8 bits of the tag to distinguish keys in the
// deepest segments. Beyond it (about 80 million keys in one partition), segments grow instead of splitting.
const maxDepth = tagBits - 8

// firstEpoch is the epoch of a new store.
const firstEpoch = 1

// index maps keys to entries. See the package comment for its structure.
type index struct {
	directory       []uint32 // segment number by the top depth bits of the hash
	depth           uint8
	segments        []segment // by number
	vacant          []uint32  // numbers of segments that were merged away
	count           int
	slots           int               // total slots of all segments
	maxSegmentSlots int               // upper bound on the slots of any segment
	byDepth         [maxDepth + 1]int // number of segments at each depth
	// epoch is incremented by every snapshot, and snapshots is the number of open snapshots. While there are any, a
	// segment from an earlier epoch is copied before it is modified.
	epoch     uint32
	snapshots int
	// copied is the size of replaced segments that only snapshots still reference.
	copied int64
	// splitEpoch is the epoch of the last split. Anything older may be permanently shared with another store; see
	// Store.Split.
	splitEpoch uint32
	// sincePass is about the size of the segments that were allocated since the last pass of a Swap.
	sincePass int64
}

func newIndex(epoch uint32) index {
	x := index{directory: []uint32{0}, epoch: epoch}
	x.segments = []segment{newSegment(minSlots, 0, x.epoch)}
	x.slots, x.maxSegmentSlots = minSlots, minSlots
	x.byDepth[0] = 1
	return x
}

// bytes returns the memory used by the index.
func (x *index) bytes() int64 {
	const segmentBytes = 56
	return int64(x.slots)*8 + int64(cap(x.segments))*segmentBytes + int64(cap(x.directory)+cap(x.vacant))*4
}

// isShared reports whether memory from an epoch must be copied before it is modified.
func (x *index) isShared(epoch uint32) bool { return epoch < x.splitEpoch || x.isFrozen(epoch) }

// isFrozen reports whether memory from an epoch may be referenced by an open snapshot.
func (x *index) isFrozen(epoch uint32) bool { return x.snapshots > 0 && epoch < x.epoch }

func (x *index) segmentOf(tag uint32) uint32 {
	return x.directory[tag>>(tagBits-x.depth)]
}

// writable returns segment n, first copying its slots if they are shared.
func (x *index) writable(n uint32) *segment {
	seg := &x.segments[n]
	if x.isShared(seg.epoch) {
		x.accountReplaced(seg)
		seg.slots, seg.uses = append([]entry(nil), seg.slots...), seg.uses.clone()
		seg.epoch = x.epoch
	}
	return seg
}

// accountReplaced accounts for the slots of a segment that are about to be replaced.
func (x *index) accountReplaced(seg *segment) {
	x.sincePass += int64(len(seg.slots)+moreSlots) * 8
	if x.isFrozen(seg.epoch) {
		x.copied += int64(len(seg.slots)) * 8
	}
}

// insert adds an entry for a key that is not in the index.
func (x *index) insert(e entry, u use) *segment {
	n := x.segmentOf(e.tag())
	for x.segments[n].full() {
		if len(x.segments[n].slots) < maxSlots || !x.split(n, e.tag()) {
			x.resize(n, slotsAfter(len(x.segments[n].slots)))
		}
		n = x.segmentOf(e.tag())
	}
	seg := x.writable(n)
	seg.insert(e, u)
	x.count++
	return seg
}

// remove deletes the entry in slot i of segment n.
func (x *index) remove(n uint32, i int) {
	seg := x.writable(n)
	tag := seg.slots[i].tag()
	seg.remove(i)
	x.count--
	if seg.count >= len(seg.slots)/8 {
		return
	}
	if !x.merge(n, tag) && len(seg.slots) > minSlots {
		x.resize(n, len(seg.slots)/2)
	}
}

// refill rebuilds a segment from the given entries, which must be for a subset of its keys.
func (x *index) refill(n uint32, entries []entry) {
	seg := &x.segments[n]
	fresh := seg.derive(min(slotsFor(len(entries)), len(seg.slots)), seg.depth, x.epoch)
	for _, e := range entries {
		var u use
		if seg.uses != nil {
			u = seg.uses.get(seg.slotOf(e.tag()))
		}
		fresh.insert(e, u)
	}
	x.count += fresh.count - seg.count
	x.slots += len(fresh.slots) - len(seg.slots)
	x.sincePass += int64(len(fresh.slots)) * 8
	*seg = fresh
}

// pack renumbers the segments if many numbers are vacant, and reports whether it did.
func (x *index) pack() bool {
	if len(x.vacant) <= len(x.segments)/4 {
		return false
	}
	packed := make([]segment, 0, len(x.segments)-len(x.vacant))
	for i := 0; i < len(x.directory); {
		g := x.segments[x.directory[i]]
		for end := i + 1<<(x.depth-g.depth); i < end; i++ {
			x.directory[i] = uint32(len(packed))
		}
		packed = append(packed, g)
	}
	x.segments, x.vacant = packed, nil
	return true
}

func (x *index) resize(n uint32, slots int) {
	seg := &x.segments[n]
	x.accountReplaced(seg)
	x.slots += slots - len(seg.slots)
	x.maxSegmentSlots = max(x.maxSegmentSlots, slots)
	*seg = seg.resized(slots, x.epoch)
}

// split splits segment n, which contains tag. It returns false if the directory would grow out of proportion, which
// happens only with keys crafted to have similar hashes.
func (x *index) split(n, tag uint32) bool {
	depth := x.segments[n].depth
	if depth == x.depth {
		if depth == maxDepth || len(x.directory) > max(64, 16*len(x.segments)) {
			return false
		}
		x.double()
	}
	before := len(x.segments[n].slots)
	x.accountReplaced(&x.segments[n])
	zero, one := x.segments[n].split(x.epoch)
	m := x.addSegment(one)
	x.segments[n] = zero
	x.slots += len(zero.slots) + len(one.slots) - before
	x.byDepth[depth]--
	x.byDepth[depth+1] += 2

	// The upper half of the directory entries of n now belong to m.
	span := 1 << (x.depth - depth - 1)
	from := int(tag>>(tagBits-depth))<<(x.depth-depth) + span
	for i := from; i < from+span; i++ {
		x.directory[i] = m
	}
	return true
}

func (x *index) addSegment(g segment) uint32 {
	if k := len(x.vacant); k > 0 {
		n := x.vacant[k-1]
		x.vacant = x.vacant[:k-1]
		x.segments[n] = g
		return n
	}
	x.segments = append(x.segments, g)
	return uint32(len(x.segments) - 1)
}

// double doubles the directory by duplicating every entry.
func (x *index) double() {
	wide := make([]uint32, 2*len(x.directory))
	for i, n := range x.directory {
		wide[2*i], wide[2*i+1] = n, n
	}
	x.directory = wide
	x.depth++
}

// merge merges segment n, which contains tag, with its buddy if both are sparse.
func (x *index) merge(n, tag uint32) bool {
	seg := &x.segments[n]
	depth := seg.depth
	if depth == 0 {
		return false
	}
	prefix := tag >> (tagBits - depth)
	other := x.directory[int(prefix^1)<<(x.depth-depth)]
	h := &x.segments[other]
	if h.depth != depth || seg.count+h.count > maxSlots*3/8 {
		return false
	}
	slots := minSlots
	for slots < 2*(seg.count+h.count) {
		slots *= 2
	}
	joined := seg.derive(slots, depth-1, x.epoch)
	joined.earliest = min(seg.earliest, h.earliest)
	for _, from := range []*segment{seg, h} {
		for i, e := range from.slots {
			if e != 0 {
				joined.insert(e, from.uses.get(i))
			}
		}
	}
	x.slots += len(joined.slots) - len(seg.slots) - len(h.slots)
	x.sincePass += int64(slots) * 8
	x.maxSegmentSlots = max(x.maxSegmentSlots, slots)
	x.segments[n] = joined
	x.segments[other] = segment{}
	x.vacant = append(x.vacant, other)
	x.byDepth[depth] -= 2
	x.byDepth[depth-1]++

	span := 1 << (x.depth - depth + 1)
	from := int(prefix>>1) << (x.depth - depth + 1)
	for i := from; i < from+span; i++ {
		x.directory[i] = n
	}
	for x.depth > 0 && x.byDepth[x.depth] == 0 {
		x.halve()
	}
	return true
}

func (x *index) halve() {
	narrow := make([]uint32, len(x.directory)/2)
	for i := range narrow {
		narrow[i] = x.directory[2*i]
	}
	x.directory = narrow
	x.depth--
}
