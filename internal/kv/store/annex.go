package store

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// Namespace is a category of metadata entries. The values are stored in snapshots and must not change.
type Shelf uint8

// The metadata namespaces.
const (
	Scripts      Shelf = 1 + iota // loaded scripts, by digest
	Libraries                     // function libraries, by name
	Transactions                  // locks of in-flight cross-partition transactions, by key
	Decisions                     // outcomes of cross-partition transactions, by ID
	Settings                      // cluster settings changed by clients, by name
	Evaluated                     // most recently evaluated scripts, by digest
	lastShelf    = Evaluated
)

const (
	annexHeader = 9
	// MaxMetadataBytes is the maximum size of a metadata value.
	MaxAnnexBytes = 1 << 30
)

// metadata holds small entries that are part of the replicated state but are not keys. Operations that count, list,
// watch or delete keys do not see them, and changing them does not increment the revision. The store does not interpret
// the values.
type annex struct {
	shelves [lastShelf + 1]map[string][]byte // values are immutable
	frozen  bool                             // the maps are shared and must be copied before a write
	bytes   int64
}

// Metadata returns the value of a metadata entry, or nil if there is none. The value may be retained but must not be
// modified. The caller must hold the read lock.
func (s *Store) Document(shelf Shelf, name string) []byte { return s.annex.shelves[shelf][name] }

// MetadataCount returns the number of entries in a namespace. The caller must hold the read lock.
func (s *Store) Documents(shelf Shelf) int { return len(s.annex.shelves[shelf]) }

// ShareMetadataFrom replaces the store's metadata with a copy-on-write copy of another store's. The caller must hold
// the write locks of both stores.
func (s *Store) BorrowDocuments(from *Store) { s.annex = from.annex.freeze() }

// MetadataHash returns a hash that is equal for stores with the same metadata. The caller must hold the read lock.
func (s *Store) DocumentsHash() uint64 { return s.annex.hash() }

// AllMetadata iterates over the entries of a namespace in name order. The caller must hold the read lock.
func (s *Store) EachDocument(shelf Shelf) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.annex.shelves[shelf])) {
			if !yield(name, s.annex.shelves[shelf][name]) {
				return
			}
		}
	}
}

// PutMetadata sets an entry to a copy of value, which must not exceed MaxMetadataBytes. A nil value deletes the entry.
// The caller must hold the write lock.
func (s *Store) PutDocument(shelf Shelf, name string, document []byte) {
	if len(document) > MaxAnnexBytes {
		panic("store: metadata entry is too long")
	}
	s.annex.put(shelf, name, slices.Clone(document))
}

func (a *annex) put(shelf Shelf, name string, document []byte) {
	if a.frozen {
		for i, m := range a.shelves {
			a.shelves[i] = maps.Clone(m)
		}
		a.frozen = false
	}
	if was, there := a.shelves[shelf][name]; there {
		a.bytes -= int64(len(name) + len(was))
	}
	if document == nil {
		delete(a.shelves[shelf], name)
		return
	}
	if a.shelves[shelf] == nil {
		a.shelves[shelf] = map[string][]byte{}
	}
	a.shelves[shelf][name] = document
	a.bytes += int64(len(name) + len(document))
}

// freeze returns a copy-on-write snapshot of the metadata.
func (a *annex) freeze() annex {
	a.frozen = true
	return *a
}

func (a *annex) count() (n int) {
	for _, m := range a.shelves {
		n += len(m)
	}
	return n
}

func (a *annex) hash() (sum uint64) {
	const seed = 0x616e6e6578
	for shelf, m := range a.shelves {
		for name, document := range m {
			h := wyhash.Mix(wyhash.Sum64([]byte(name), seed)^wyhash.K0, wyhash.Sum64(document, seed)^wyhash.K1)
			sum += wyhash.Mix(h, uint64(shelf)^wyhash.K2)
		}
	}
	return sum
}

// encode returns the metadata section of a snapshot (see snapshot.go).
func (a *annex) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(a.count()))
	for shelf, m := range a.shelves {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			b = append(b, byte(shelf))
			b = binary.LittleEndian.AppendUint32(b, uint32(len(name)))
			b = binary.LittleEndian.AppendUint32(b, uint32(len(m[name])))
			b = append(append(b, name...), m[name]...)
		}
	}
	return b
}

func (a *annex) load(in *summingReader) error {
	head, err := in.next(8)
	if err != nil {
		return err
	}
	count := binary.LittleEndian.Uint64(head)
	for n := uint64(0); n < count; n++ {
		h, err := in.next(annexHeader)
		if err != nil {
			return fmt.Errorf("metadata entry %d of %d: %w", n+1, count, err)
		}
		shelf, name, length := Shelf(h[0]), binary.LittleEndian.Uint32(h[1:]), binary.LittleEndian.Uint32(h[5:])
		if shelf == 0 || shelf > lastShelf || name > MaxAnnexBytes || length > MaxAnnexBytes {
			return fmt.Errorf("metadata entry %d of %d has namespace %d, a name of %d bytes and a value of %d bytes: %w",
				n+1, count, shelf, name, length, ErrCorrupt)
		}
		b, err := in.next(int(name) + int(length))
		if err != nil {
			return fmt.Errorf("metadata entry %d of %d: %w", n+1, count, err)
		}
		a.put(shelf, string(b[:name]), append([]byte{}, b[name:]...))
	}
	return nil
}
