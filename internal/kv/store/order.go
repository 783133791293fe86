package store

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/tree"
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
//
// Trees of hashes and sets are ordered by the hash of the field or member, so that scans are unaffected by concurrent
// changes. A sorted set has two trees: one by score and one by member hash. A hash with expiring fields has a second
// tree ordered by expiry time, whose elements are the time (8 bytes, big endian) followed by the field.
//
// Within a record, a sorted set's elements are in score order, and those of hashes and sets are in insertion order.

// order returns the sort order of tree n of a collection of the given kind.
func (s *Store) order(kind Kind, n int) tree.Order {
	switch {
	case kind == Hash && n == 1:
		return tree.Order{By: tree.ByBytes}
	case kind == Hash:
		return tree.Order{By: tree.ByHash, Named: tree.Field, Seed: s.seed}
	case kind == Set:
		return tree.Order{By: tree.ByHash, Seed: s.seed}
	case kind == SortedSet && n == 0, kind == Stream:
		return tree.Order{By: tree.ByBytes}
	case kind == SortedSet:
		return tree.Order{By: tree.ByHash, Named: tree.AfterScore, Seed: s.seed}
	}
	return tree.Order{}
}

// validElements reports whether untrusted bytes are well-formed elements for tree n of the given kind.
func validElements(kind Kind, n int, b []byte) bool {
	if !tree.ValidElements(b) {
		return false
	}
	for offset := 0; offset < len(b); {
		var e []byte
		e, offset = tree.Elements(b).At(offset)
		switch {
		case kind == SortedSet || kind == Hash && n == 1:
			if len(e) < tree.ScoreBytes {
				return false
			}
		case kind == Stream:
			if len(e) == 0 {
				return false
			}
		case kind == Hash:
			n, size := binary.Uvarint(e)
			if size <= 0 || n>>1 > uint64(len(e)-size) || n&1 != 0 && len(e)-size-int(n>>1) < 8 {
				return false
			}
		}
	}
	return true
}
