package store

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Distribute reads a snapshot and inserts each key, with its version, into the store that to returns for it, or skips
// the key if to returns nil. It can thus split one store into several or merge several into one. shift, in
// milliseconds, is added to all expiry times. The caller must call StartAtRevision on each store afterwards.
//
// An empty store adopts the snapshot's seed, so that the elements of collections can be appended in the order they are
// read. Idempotency records are skipped, because they cannot be attributed to keys.
//
// Distribute returns the snapshot's other content. After an error the stores hold some of the keys. The caller must
// hold the write locks of all the stores.
func Distribute(src io.Reader, to func(key []byte) *Store, shift int64) (*Extras, error) {
	return DistributeAs(src, func(key []byte) (*Store, []byte) { return to(key), key }, shift)
}

// DistributeAs is like Distribute, but to also returns the key's new name, which must stay valid until the next call.
func DistributeAs(src io.Reader, to func(key []byte) (*Store, []byte), shift int64) (*Extras, error) {
	in, err := openSnapshot(src)
	if err == nil {
		err = in.distribute(to, shift)
	}
	extras := &Extras{}
	if err == nil {
		err = in.readRest(extras)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return extras, nil
}

// Extras is the content of a snapshot other than its keys.
type Extras struct {
	// Revision is the revision of the store.
	Revision uint64
	users    users
	metadata metadata
}

// Users returns the encoded user list and its revision, which is 0 if there is none.
func (e *Extras) Users() (revision uint64, encoded []byte) {
	return e.users.revision, e.users.encoded
}

// CopySharedTo copies the Restored namespaces, which are the same in all partitions, into a store. It skips each namespace
// that is not empty in the store. The caller must hold the write lock.
func (e *Extras) CopySharedTo(s *Store) {
	s.metadata.copyFrom(&e.metadata, func(k MetadataKind) bool { return k.Restored })
}

func (in *snapshotReader) distribute(to func(key []byte) (*Store, []byte), shift int64) (err error) {
	defer CatchFailure(&err)
	if _, err := in.next(8 * int(in.tombstoneCount)); err != nil {
		return err
	}
	return in.eachItem(func(it *storedItem) error {
		s, name := to(it.key)
		if s == nil {
			return in.skipTrees(it)
		}
		it.key = name
		if s.index.count == 0 {
			s.seed = in.seed
		}
		return in.add(s, it, shift)
	})
}

// StartAtRevision sets the revision of a store filled by Distribute. The revision must be above all versions in the
// store. Earlier changes are not available to watchers. The caller must hold the write lock.
func (s *Store) StartAtRevision(revision uint64) {
	if s.undo != nil {
		s.undo.tombstones.saveAll(&s.tombstones)
	}
	s.revision = revision
	for i := range s.tombstones {
		s.tombstones[i] = revision // any absent key may have been set and deleted
	}
	s.expiredKeys, s.startRevision = 0, revision
	s.restartFeed()
}

// shifted adds an offset to an expiry time. The time 0, meaning never, is unchanged.
func shifted(at, by int64) int64 {
	switch {
	case at == 0:
		return 0
	case by > 0 && at > math.MaxInt64-by:
		return math.MaxInt64
	}
	return max(1, at+by)
}

// shiftHash shifts the expiry times in the record of a hash; see Collection.
func shiftHash(record []byte, by int64) {
	if record[0]&expiryPresentFlag != 0 {
		due := record[1:]
		binary.LittleEndian.PutUint64(due, uint64(shifted(int64(binary.LittleEndian.Uint64(due)), by)))
	}
	shiftFields(Hash, 0, Item{Value: record}.Collection().Packed, by)
}

// shiftFields shifts the field expiry times in elements of tree n of a hash; see layout.go.
func shiftFields(kind Kind, n int, b tree.Elements, by int64) {
	if kind != Hash || by == 0 {
		return
	}
	for offset := 0; offset < len(b); {
		var e []byte
		e, offset = b.At(offset)
		if n == 1 {
			binary.BigEndian.PutUint64(e, uint64(shifted(int64(binary.BigEndian.Uint64(e)), by)))
			continue
		}
		head, size := binary.Uvarint(e)
		if at := size + int(head>>1); head&1 != 0 {
			binary.LittleEndian.PutUint64(e[at:], uint64(shifted(int64(binary.LittleEndian.Uint64(e[at:])), by)))
		}
	}
}
