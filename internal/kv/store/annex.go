package store

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// Shelf is a sort of documents in the annex. Snapshots have the numbers.
type Shelf uint8

// The shelves.
const (
	Scripts      Shelf = 1 + iota // that were loaded, by digest
	Libraries                     // of functions, by name
	Transactions                  // of several partitions that are under way, by ID
	Decisions                     // how such transactions ended, by ID
	Settings                      // of the cluster that clients have changed, by name
	Evaluated                     // the newest scripts that came to be run, by digest
	lastShelf    = Evaluated
)

const (
	annexHeader = 9
	// MaxAnnexBytes is the longest document that the annex takes.
	MaxAnnexBytes = 1 << 30
)

// annex is small documents that are part of the state and none of its keys: nothing that counts, lists,
// follows or deletes keys meets them, and they raise no revision. What they say is not the store's
// business.
type annex struct {
	shelves [lastShelf + 1]map[string][]byte // documents are never changed
	frozen  bool                             // a snapshot has the maps, too
	bytes   int64
}

// Document returns a document, which may be kept and must not be changed, or nil if there is none.
// It needs the lock for reading.
func (s *Store) Document(shelf Shelf, name string) []byte { return s.annex.shelves[shelf][name] }

// Documents returns how many documents a shelf has. It needs the lock for reading.
func (s *Store) Documents(shelf Shelf) int { return len(s.annex.shelves[shelf]) }

// BorrowDocuments makes the store have the documents of another one. What either changes later is its own. It
// needs the locks of both for writing.
func (s *Store) BorrowDocuments(from *Store) { s.annex = from.annex.freeze() }

// DocumentsHash returns a number that is equal for two stores with the same documents. It needs the lock for reading.
func (s *Store) DocumentsHash() uint64 { return s.annex.hash() }

// EachDocument returns a shelf's documents in the order of their names. It needs the lock for reading.
func (s *Store) EachDocument(shelf Shelf) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.annex.shelves[shelf])) {
			if !yield(name, s.annex.shelves[shelf][name]) {
				return
			}
		}
	}
}

// PutDocument puts a copy of a document, of up to MaxAnnexBytes, in place of what has its name. Nil takes that away.
// It needs the lock for writing.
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

// freeze returns the documents as they are now.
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

// encode returns what a snapshot has of the annex; see there.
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
