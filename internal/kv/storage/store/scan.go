package store

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// CursorEnd is the exclusive upper bound of Scan's cursors.
const CursorEnd = 1 << tagBits

// Scan calls fn for about count keys, including expired ones, and returns the next cursor. The cursor 0 both starts and
// ends a scan. Every number below CursorEnd is a valid cursor.
//
// A key that exists throughout a scan is returned exactly once, because keys are scanned in hash order, which is
// independent of concurrent writes and the same on every replica. If fn returns false, the scan stops, and resuming
// from the returned cursor may repeat some keys.
//
// The items are as Head returns them. fn must not modify the store. The caller must hold the read lock.
func (s *Store) Scan(cursor uint64, count int, fn func(key []byte, item Item) bool) (next uint64) {
	seen, steps := 0, 0
	for cursor < CursorEnd && seen < count && steps < 10*count {
		from := uint32(cursor)
		seg := &s.index.segments[s.index.segmentOf(from)]
		span := uint32(1) << (tagBits - seg.depth)
		for _, e := range seg.slots {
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

// ScanInOrder is like Scan, but the order of the keys and the next cursor depend only on the content. Those of Scan also depend on
// the layout of the index, which differs between replicas. A call visits at least as many keys as a segment can hold.
func (s *Store) ScanInOrder(cursor uint64, count int, fn func(key []byte, item Item) bool) (next uint64) {
	type found struct {
		hash uint64
		key  []byte
		item Item
	}
	var segment []found
	left, lastTag := max(count, maxSlots), uint32(0)
	for more := true; more; more = cursor != 0 {
		segment = segment[:0]
		cursor = s.Scan(cursor, 1, func(key []byte, item Item) bool {
			segment = append(segment, found{wyhash.Sum64(key, s.seed), key, item})
			return true
		})
		slices.SortFunc(segment, func(a, b found) int { return cmp.Or(cmp.Compare(a.hash, b.hash), bytes.Compare(a.key, b.key)) })
		for _, k := range segment {
			tag := tagOf(k.hash)
			if left <= 0 && tag != lastTag || !fn(k.key, k.item) {
				return uint64(tag)
			}
			left, lastTag = left-1, tag
		}
	}
	return 0
}
