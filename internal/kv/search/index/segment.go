package index

import (
	"bytes"
	"hash/maphash"
	"math/bits"
	"unsafe"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// seed keeps clients from choosing keys or values with the same hash.
var seed = maphash.MakeSeed()

func hashOf(b []byte) uint64 { return maphash.Bytes(seed, b) }

// CompareKeys orders the stored keys of a database by the names that clients know, so that key groups do not change any result.
func CompareKeys(a, b []byte) int { return bytes.Compare(nameOf(a), nameOf(b)) }

func nameOf(stored []byte) []byte {
	_, name := ring.ParseStoredKey(stored)
	return name
}

// segment is an immutable part of an index; see the package comment.
type segment struct {
	keys         dictionary // stored names, in the order of CompareKeys; a document has the number of its key
	fingerprints []uint64   // the hash of each document's entry
	columns      []*column

	// table finds keys by linear probing. A slot is 0, or has a document's number plus 1 in its low docBits, and bits of the hash above.
	table   []uint32
	docBits int

	all  *roaring.Bitmap
	size int // in bytes
}

func newSegment(keys dictionary, fingerprints []uint64, columns []*column) *segment {
	s := &segment{
		keys: keys, fingerprints: fingerprints, columns: columns,
		table: make([]uint32, keys.len+keys.len/2+1), docBits: bits.Len32(keys.len), all: roaring.New(),
	}
	for doc := range keys.len {
		i, tag := s.home(hashOf(keys.at(doc)))
		for s.table[i] != 0 {
			i = s.nextSlot(i)
		}
		s.table[i] = tag | (doc + 1)
	}
	s.all.AddRange(0, uint64(keys.len))
	s.size = int(unsafe.Sizeof(*s)) + keys.size() + 8*len(fingerprints) + 4*len(s.table) + 8*len(columns)
	for _, c := range columns {
		s.size += c.size()
	}
	return s
}

// home returns the first slot for a hash, and the bits that its slot has.
func (s *segment) home(hash uint64) (slot int, tag uint32) {
	return int(hash >> 32 * uint64(len(s.table)) >> 32), uint32(hash) << s.docBits
}

func (s *segment) nextSlot(i int) int {
	if i++; i == len(s.table) {
		return 0
	}
	return i
}

// find returns the document of a key, which may have been deleted.
func (s *segment) find(key []byte, hash uint64) (doc uint32, ok bool) {
	for i, tag := s.home(hash); s.table[i] != 0; i = s.nextSlot(i) {
		if doc := s.table[i] ^ tag; doc>>s.docBits == 0 && bytes.Equal(s.keys.at(doc-1), key) {
			return doc - 1, true
		}
	}
	return 0, false
}

// member is a segment of an index, with the documents that have been deleted since it was made.
type member struct {
	*segment
	deleted *roaring.Bitmap
	live    int
	// isShared is set if a view or a merge may be reading deleted, so that it must be copied before a change.
	isShared bool
}

func newMember(s *segment) *member {
	return &member{segment: s, deleted: roaring.New(), live: int(s.keys.len)}
}

func (m *member) delete(doc uint32) {
	if m.isShared {
		m.deleted, m.isShared = m.deleted.Clone(), false
	}
	m.deleted.Add(doc)
	m.live--
}

// share returns a copy that later deletions do not change.
func (m *member) share() member {
	m.isShared = true
	return *m
}

// liveBytes estimates the size that the segment would have without its deleted documents.
func (m *member) liveBytes() int { return m.size * m.live / int(m.keys.len) }
