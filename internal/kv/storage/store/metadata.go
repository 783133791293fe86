package store

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Namespace is a category of metadata entries. The values are stored in snapshots and must not change.
type Namespace uint8

// The metadata namespaces. Each has a row in MetadataKinds.
const (
	Scripts       Namespace = 1 + iota // loaded scripts, by digest
	Libraries                          // function libraries, by name
	Transactions                       // locks of in-flight cross-partition transactions, by key
	CommitRecords                      // outcomes of cross-partition transactions, by ID
	Settings                           // cluster settings changed by clients, by name
	EvalScripts                        // most recently evaluated scripts, by digest
	Replication                        // the partition's part in the replication to a standby cluster; see package standbysteps
	Indexes                            // the definitions of search indexes, by database; see command.IndexCatalog
	BorrowedTimes                      // future times at which transactions have written, by key; see command.Context.BorrowedTime
	lastNamespace = BorrowedTimes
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
	shared     map[metadataKey]*[]byte              // keeps values available to other stores; see shared_values.go
	bytes      int64
}

// Metadata returns the value of a metadata entry, or nil if there is none. The value may be retained but must not be
// modified. The caller must hold the read lock.
func (s *Store) Metadata(ns Namespace, name string) []byte { return s.metadata.namespaces[ns][name] }

// MetadataCount returns the number of entries in a namespace. The caller must hold the read lock.
func (s *Store) MetadataCount(ns Namespace) int { return len(s.metadata.namespaces[ns]) }

// CopyMetadata copies the entries of the given namespaces from another store.
func (s *Store) CopyMetadata(from *Store, namespaces ...Namespace) {
	for _, ns := range namespaces {
		for name, value := range from.metadata.namespaces[ns] {
			s.metadata.put(ns, name, value)
		}
	}
}

// MetadataHash returns a hash that is equal for stores with the same metadata, staged values and copy of a child, which change
// without a new revision. The caller must hold the read lock.
func (s *Store) MetadataHash() uint64 {
	return s.metadata.hash() + s.blocks.hash + s.Staging.values.hash(s.ownNodes()) + s.Incoming.hash()
}

// HashNamespaces returns a hash of the entries in the given namespaces. The caller must hold the read lock.
func (s *Store) HashNamespaces(namespaces ...Namespace) (sum uint64) {
	for _, ns := range namespaces {
		sum += s.metadata.hashNamespace(ns)
	}
	return sum
}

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
	s.prepareMetadata(ns, name, value)
	s.metadata.putCopy(ns, name, value)
}

// KeepMetadata is like PutMetadata, but keeps value itself, which must never change.
func (s *Store) KeepMetadata(ns Namespace, name string, value []byte) {
	s.prepareMetadata(ns, name, value)
	s.metadata.put(ns, name, value)
}

func (s *Store) prepareMetadata(ns Namespace, name string, value []byte) {
	if len(value) > MaxMetadataBytes {
		panic("store: metadata entry is too long")
	}
	if a := s.attempt; a != nil {
		a.metadata = append(a.metadata, priorMetadata{metadataKey{ns, name}, s.Metadata(ns, name)})
	}
	if s.undo != nil && ns == Indexes {
		s.undo.metadata = append(s.undo.metadata, priorMetadata{metadataKey{ns, name}, s.Metadata(ns, name)})
	}
}

func (md *metadata) put(ns Namespace, name string, value []byte) {
	if md.frozen {
		for i, m := range md.namespaces {
			md.namespaces[i] = maps.Clone(m)
		}
		md.shared, md.frozen = maps.Clone(md.shared), false
	}
	if old, exists := md.namespaces[ns][name]; exists {
		md.bytes -= int64(len(name) + len(old))
		delete(md.shared, metadataKey{ns, name})
	}
	if value == nil {
		delete(md.namespaces[ns], name)
		return
	}
	if md.namespaces[ns] == nil {
		md.namespaces[ns] = map[string][]byte{}
	}
	md.namespaces[ns][name] = value
	md.bytes += int64(len(name) + len(value))
}

// freeze returns a copy-on-write snapshot of the metadata.
func (md *metadata) freeze() metadata {
	md.frozen = true
	return *md
}

func (md *metadata) count() (n int) {
	for _, m := range md.namespaces {
		n += len(m)
	}
	return n
}

func (md *metadata) hash() (sum uint64) {
	for ns := range lastNamespace + 1 {
		sum += md.hashNamespace(ns)
	}
	return sum
}

func (md *metadata) hashNamespace(ns Namespace) (sum uint64) {
	for name, value := range md.namespaces[ns] {
		sum += hashEntry(ns, name, value)
	}
	return sum
}

func hashEntry(ns Namespace, name string, value []byte) uint64 {
	const seed = 0x616e6e6578
	h := wyhash.Mix(wyhash.Sum64([]byte(name), seed)^wyhash.K0, wyhash.Sum64(value, seed)^wyhash.K1)
	return wyhash.Mix(h, uint64(ns)^wyhash.K2)
}

// writeTo writes the metadata section of a snapshot (see snapshot.go). It does not copy the values, which include large commit records.
func (md *metadata) writeTo(w *bufio.Writer, blocks *blockSet) error {
	w.Write(binary.LittleEndian.AppendUint64(w.AvailableBuffer(), uint64(md.count()+blocks.len()))) // w's errors are sticky
	for ns, m := range md.namespaces {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			writeEntry(w, Namespace(ns), name, m[name])
		}
	}
	return blocks.writeTo(w)
}

func writeEntry(w *bufio.Writer, ns Namespace, name string, value []byte) {
	b := append(w.AvailableBuffer(), byte(ns))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(name)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(value)))
	w.Write(append(b, name...))
	w.Write(value)
}

// load reads the metadata section of a snapshot, and passes its blocks to putBlock.
func (md *metadata) load(in *checksumReader, putBlock func(name string, data []byte)) error {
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
		value := b[name:]
		if len(value) == 0 {
			value = []byte{} // nil would delete the entry
		}
		if name := string(b[:name]); ns == Replication && strings.HasPrefix(name, BlockPrefix) {
			putBlock(name, value)
		} else {
			md.putCopy(ns, name, value)
		}
	}
	return nil
}
