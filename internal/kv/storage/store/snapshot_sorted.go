package store

import (
	"bytes"
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// Sort makes the snapshot list its keys in an order that is the same on every replica, and in which the keys that have not changed
// since an earlier snapshot keep their relative positions. Writing then needs 8 bytes of memory for each key. Sort must be called before
// the snapshot is written or detached.
//
// Keys without trees come first, by version. That is roughly the order in which they were spilled, so their files are still read almost
// sequentially. Keys with trees follow by name, because most of their elements outlast a change of version.
func (sn *Snapshot) Sort() { sn.isSorted = true }

// eachRecord calls f for the records of the snapshot's keys, in the order in which they are written, until f returns false.
func (sn *Snapshot) eachRecord(f func(record) bool) {
	if sn.isSorted {
		for _, n := range sn.sortedLocations() {
			if !f(sn.table.record(location(n))) {
				return
			}
		}
		return
	}
	stubs := stubOrder{}
	for _, slots := range sn.segments {
		for i, e := range slots {
			if i%MaxPrefetch == 0 {
				sn.prefetch(slots[i:min(i+MaxPrefetch, len(slots))])
			}
			if r := sn.ownRecord(e); r != nil && r.isCold() {
				stubs.add(e.location())
			} else if r != nil && !f(r) {
				return
			}
		}
	}
	stubs.each(func(l location) bool { return f(sn.table.record(l)) })
}

// sortedLocations returns the locations of all records in the order that Sort describes.
func (sn *Snapshot) sortedLocations() []uint64 {
	all, oldest := make([]uint64, 0, sn.count), sn.revision
	for _, slots := range sn.segments {
		for _, e := range slots {
			if r := sn.ownRecord(e); r != nil {
				all, oldest = append(all, uint64(e.location())), min(oldest, r.version())
			}
		}
	}
	const locationMask = 1<<locationBits - 1
	rank := func(r record) uint64 {
		if r.hasTrees() {
			return math.MaxUint64
		}
		return r.version() - oldest
	}
	// The unused bits of a location hold the leading bits of its rank, so that few comparisons have to visit the records.
	dropped := max(bits.Len64(sn.revision-oldest)-(64-locationBits), 0)
	for i, l := range all {
		all[i] |= rank(sn.table.record(location(l))) >> dropped << locationBits
	}
	slices.SortFunc(all, func(a, b uint64) int {
		if a>>locationBits != b>>locationBits {
			return cmp.Compare(a, b)
		}
		x, y := sn.table.record(location(a&locationMask)), sn.table.record(location(b&locationMask))
		return cmp.Or(cmp.Compare(rank(x), rank(y)), bytes.Compare(x.key(), y.key()))
	})
	for i := range all {
		all[i] &= locationMask
	}
	return all
}
