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
type Namespace uint8

// The metadata namespaces.
const (
	Scripts       Namespace = 1 + iota // loaded scripts, by digest
	Libraries                          // function libraries, by name
	Transactions                       // locks of in-flight cross-partition transactions, by key
	CommitRecords                      // outcomes of cross-partition transactions, by ID
	Settings                           // cluster settings changed by clients, by name
	EvalScripts                        // most recently evaluated scripts, by digest
	lastNamespace = EvalScripts
)

const (
	metadataHeader = 9
	// MaxMetadataBytes is the maximum size of a metadata value.
	MaxMetadataBytes = 1 << 30
)

// metadata holds small entries that are part of the replicated state but are not keys. Operations that count, list,
// watch or delete keys do not see them, and changing them does not increment the revision. The store does not interpret
// the values.
type metadata struct {
	namespaces [lastNamespace + 1]map[string][]byte // values are immutable
	frozen     bool                                 // the maps are shared and must be copied before a write
	bytes      int64
}

// Metadata returns the value of a metadata entry, or nil if there is none. The value may be retained but must not be
// modified. The caller must hold the read lock.
func (s *Store) Metadata(ns Namespace, name string) []byte { return s.metadata.namespaces[ns][name] }

// MetadataCount returns the number of entries in a namespace. The caller must hold the read lock.
func (s *Store) MetadataCount(ns Namespace) int { return len(s.metadata.namespaces[ns]) }

// ShareMetadataFrom replaces the store's metadata with a copy-on-write copy of another store's. The caller must hold
// the write locks of both stores.
func (s *Store) ShareMetadataFrom(from *Store) { s.metadata = from.metadata.freeze() }

// MetadataHash returns a hash that is equal for stores with the same metadata. The caller must hold the read lock.
func (s *Store) MetadataHash() uint64 { return s.metadata.hash() }

// AllMetadata iterates over the entries of a namespace in name order. The caller must hold the read lock.
func (s *Store) AllMetadata(ns Namespace) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.metadata.namespaces[ns])) {
			if !yield(name, s.metadata.namespaces[ns][name]) {
				return
			}
		}
	}
}

// PutMetadata sets an entry to a copy of value, which must not exceed MaxMetadataBytes. A nil value deletes the entry.
// The caller must hold the write lock.
func (s *Store) PutMetadata(ns Namespace, name string, value []byte) {
	if len(value) > MaxMetadataBytes {
		panic("store: metadata entry is too long")
	}
	s.metadata.put(ns, name, slices.Clone(value))
}

func (a *metadata) put(ns Namespace, name string, value []byte) {
	if a.frozen {
		for i, m := range a.namespaces {
			a.namespaces[i] = maps.Clone(m)
		}
		a.frozen = false
	}
	if old, exists := a.namespaces[ns][name]; exists {
		a.bytes -= int64(len(name) + len(old))
	}
	if value == nil {
		delete(a.namespaces[ns], name)
		return
	}
	if a.namespaces[ns] == nil {
		a.namespaces[ns] = map[string][]byte{}
	}
	a.namespaces[ns][name] = value
	a.bytes += int64(len(name) + len(value))
}

// freeze returns a copy-on-write snapshot of the metadata.
func (a *metadata) freeze() metadata {
	a.frozen = true
	return *a
}

func (a *metadata) count() (n int) {
	for _, m := range a.namespaces {
		n += len(m)
	}
	return n
}

func (a *metadata) hash() (sum uint64) {
	const seed = 0x616e6e6578
	for ns, m := range a.namespaces {
		for name, value := range m {
			h := wyhash.Mix(wyhash.Sum64([]byte(name), seed)^wyhash.K0, wyhash.Sum64(value, seed)^wyhash.K1)
			sum += wyhash.Mix(h, uint64(ns)^wyhash.K2)
		}
	}
	return sum
}

// encode returns the metadata section of a snapshot (see snapshot.go).
func (a *metadata) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(a.count()))
	for ns, m := range a.namespaces {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			b = append(b, byte(ns))
			b = binary.LittleEndian.AppendUint32(b, uint32(len(name)))
			b = binary.LittleEndian.AppendUint32(b, uint32(len(m[name])))
			b = append(append(b, name...), m[name]...)
		}
	}
	return b
}

func (a *metadata) load(in *checksumReader) error {
	head, err := in.next(8)
	if err != nil {
		return err
	}
	count := binary.LittleEndian.Uint64(head)
	for n := uint64(0); n < count; n++ {
		h, err := in.next(metadataHeader)
		if err != nil {
			return fmt.Errorf("metadata entry %d of %d: %w", n+1, count, err)
		}
		ns, name, length := Namespace(h[0]), binary.LittleEndian.Uint32(h[1:]), binary.LittleEndian.Uint32(h[5:])
		if ns == 0 || ns > lastNamespace || name > MaxMetadataBytes || length > MaxMetadataBytes {
			return fmt.Errorf("metadata entry %d of %d has namespace %d, a name of %d bytes and a value of %d bytes: %w",
				n+1, count, ns, name, length, ErrCorrupt)
		}
		b, err := in.next(int(name) + int(length))
		if err != nil {
			return fmt.Errorf("metadata entry %d of %d: %w", n+1, count, err)
		}
		a.put(ns, string(b[:name]), append([]byte{}, b[name:]...))
	}
	return nil
}
