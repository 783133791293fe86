package store

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Elements of collections have the same encoding in records and in trees:
//
//	list        the element
//	set         the member
//	hash        an unsigned varint: twice the length of the field, plus 1 if it expires;
//	            the field; the expiry time, if any, in 8 bytes; the value
//	sorted set  the score, in an order-preserving 8-byte encoding; the member
//	stream      bytes that sort lexicographically, see package keyspace; the first
//	            element, which holds the number of entries, stays in the record
//	document    a piece of JSON text, see package document; the record holds the
//	            whole text of a small document, or the directory of the pieces
//	bloom       a block that starts with its number, see package bloom; the record
//	            holds the filter's head
//
// Trees of hashes and sets are ordered by the hash of the field or member, so that scans are unaffected by concurrent
// changes. A sorted set has two trees: one by score and one by member hash. A hash with expiring fields has a second
// tree ordered by expiry time, whose elements are the time (8 bytes, big endian) followed by the field.
//
// Within a record, a sorted set's elements are in score order, and those of hashes and sets are in insertion order.

// layout describes how the store holds a type of value. Sizes, copies, snapshots and splits follow from it, and package
// valuetype describes the type to the rest of the system.
type layout struct {
	// snapshotFormat is the first snapshot format that can have the type. See also Snapshot.addedKinds.
	snapshotFormat uint32
	// treeCounts lists the numbers of trees that a value may have.
	treeCounts []uint8
	// hasHead is set if the record always holds an element, even beside trees.
	hasHead bool
	// orders holds the sort order of each tree, without its seed.
	orders [2]tree.Order
	// isValid, if set, reports whether untrusted bytes are a well-formed element of tree n.
	isValid func(n int, element []byte) bool
}

var layouts = [NumKinds]layout{
	String: {},
	Hash: {
		snapshotFormat: formatWithoutMetadata, treeCounts: []uint8{0, 1, 2}, isValid: isHashElement,
		orders: [2]tree.Order{{By: tree.ByHash, Named: tree.Field}, {By: tree.ByBytes}},
	},
	List: {snapshotFormat: formatWithoutMetadata, treeCounts: []uint8{0, 1}},
	Set:  {snapshotFormat: formatWithoutMetadata, treeCounts: []uint8{0, 1}, orders: [2]tree.Order{{By: tree.ByHash}}},
	SortedSet: {
		snapshotFormat: formatWithoutMetadata, treeCounts: []uint8{0, 2},
		isValid: func(_ int, e []byte) bool { return len(e) >= tree.ScoreBytes },
		orders:  [2]tree.Order{{By: tree.ByBytes}, {By: tree.ByHash, Named: tree.AfterScore}},
	},
	Stream: {
		snapshotFormat: snapshotFormat, treeCounts: []uint8{0, 1}, orders: [2]tree.Order{{By: tree.ByBytes}},
		hasHead: true, isValid: isNotEmpty,
	},
	Document: {snapshotFormat: formatWithoutMetadata, treeCounts: []uint8{0, 1}, hasHead: true, isValid: isNotEmpty},
	Bloom: {
		snapshotFormat: formatWithoutMetadata, treeCounts: []uint8{0, 1}, orders: [2]tree.Order{{By: tree.ByBytes}},
		hasHead: true, isValid: isNotEmpty,
	},
}

func isNotEmpty(_ int, e []byte) bool { return len(e) > 0 }

func isHashElement(n int, e []byte) bool {
	if n == 1 {
		return len(e) >= tree.ScoreBytes
	}
	head, size := binary.Uvarint(e)
	return size > 0 && head>>1 <= uint64(len(e)-size) && (head&1 == 0 || len(e)-size-int(head>>1) >= 8)
}

// order returns the sort order of tree n of a collection of the given kind.
func (s *Store) order(kind Kind, n int) tree.Order {
	o := layouts[kind].orders[n]
	o.Seed = s.seed
	return o
}

// validElements reports whether untrusted bytes are well-formed elements for tree n of the given kind.
func validElements(kind Kind, n int, b []byte) bool {
	if !tree.ValidElements(b) {
		return false
	}
	for offset, isValid := 0, layouts[kind].isValid; isValid != nil && offset < len(b); {
		var e []byte
		if e, offset = tree.Elements(b).At(offset); !isValid(n, e) {
			return false
		}
	}
	return true
}
