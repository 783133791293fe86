package store

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// Distribute reads a snapshot and puts each key, with its version, into the store that to returns
// for it; nil leaves it out. shift, in milliseconds, is added to all times at which something
// expires. So the keys of one store come into several, and those of several into one: BeginAt
// must follow.
//
// A store without keys takes over the snapshot's seed, which keeps its collections in the order in
// which they come. The answers that the snapshot remembers are left out: nobody can tell to which
// keys they belong.
//
// It returns what else there is. After an error the stores have a part of the keys. It needs their locks
// for writing.
func Distribute(src io.Reader, to func(key []byte) *Store, shift int64) (*Beside, error) {
	return DistributeAs(src, func(key []byte) (*Store, []byte) { return to(key), key }, shift)
}

// DistributeAs is Distribute where keys can get other names: to returns them, and each is good until the next call.
func DistributeAs(src io.Reader, to func(key []byte) (*Store, []byte), shift int64) (*Beside, error) {
	in, err := openSnapshot(src)
	if err == nil {
		err = in.distribute(to, shift)
	}
	beside := &Beside{}
	if err == nil {
		err = in.readRest(beside)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return beside, nil
}

// Beside is what a snapshot has beside the keys.
type Beside struct {
	users users
	annex annex
}

// Users returns the document of users and its revision; 0 if there is none.
func (b *Beside) Users() (revision uint64, document []byte) {
	return b.users.revision, b.users.document
}

// Share puts the scripts, libraries and settings into a store that has none: all partitions have the same. It
// needs the lock for writing.
func (b *Beside) Share(s *Store) {
	for _, shelf := range []Shelf{Scripts, Libraries, Settings} {
		if s.Documents(shelf) > 0 {
			continue
		}
		for name, document := range b.annex.shelves[shelf] {
			s.annex.put(shelf, name, document)
		}
	}
}

func (in *openedSnapshot) distribute(to func(key []byte) (*Store, []byte), shift int64) error {
	if _, err := in.next(8 * int(in.gone)); err != nil {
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
		return s.add(in, it, shift)
	})
}

// skipTrees reads what follows an item.
func (in *openedSnapshot) skipTrees(it *storedItem) error {
	if !it.hasTrees() {
		return nil
	}
	c := it.Collection()
	for range c.roots() {
		if err := in.eachPiece(func(tree.Elements) error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

// BeginAt makes a store that was put together go on from a revision, which must be above all
// versions in it. Nobody can follow its changes from before. It needs the lock for writing.
func (s *Store) BeginAt(revision uint64) {
	s.revision = revision
	for i := range s.gone {
		s.gone[i] = revision // any key that is not there may have been, and gone
	}
	s.ended, s.born = 0, revision
	if s.history != nil {
		s.KeepHistory(s.history.limit)
	}
}

// shifted adds to the time at which something expires; 0 is never, and stays so.
func shifted(at, by int64) int64 {
	switch {
	case at == 0:
		return 0
	case by > 0 && at > math.MaxInt64-by:
		return math.MaxInt64
	}
	return max(1, at+by)
}

// shiftHash adds to the times at which something expires in the record of a hash; see Collection.
func shiftHash(record []byte, by int64) {
	if record[0]&dueFlag != 0 {
		due := record[1:]
		binary.LittleEndian.PutUint64(due, uint64(shifted(int64(binary.LittleEndian.Uint64(due)), by)))
	}
	shiftFields(Hash, 0, Item{Value: record}.Collection().Packed, by)
}

// shiftFields adds to the times at which fields of a hash expire, in elements of its tree n; see
// order.go.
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
