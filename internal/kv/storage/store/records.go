package store

import (
	"bytes"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Record is a key read from a snapshot by EachRecord. Its slices are valid only during the callback.
type Record struct {
	Key      []byte
	Kind     Kind
	ExpireAt int64
	// Value is the value of a string.
	Value []byte
	// Count is the number of elements of a collection, including expired ones. NextExpiry is the earliest expiry time
	// of any element, or 0 if none expires.
	Count      int
	NextExpiry int64
	// Head is the header of a stream or a Bloom filter.
	Head []byte

	packed tree.Elements
	trees  int // number of unread trees that follow in the snapshot
	in     *snapshotReader
}

// EachRecord calls each for every key of a snapshot, in unspecified order, until it returns an error. It streams the
// snapshot without building a store, so it needs only enough memory for one string. The snapshot is known to be intact
// only if EachRecord returns nil.
func EachRecord(src io.Reader, each func(*Record) error) error {
	_, err := ReadRecords(src, each)
	return err
}

// ReadRecords is like EachRecord, but also returns the snapshot's users and metadata.
func ReadRecords(src io.Reader, each func(*Record) error) (*Extras, error) {
	return readRecords(src, nil, each)
}

// ReadKeys is like ReadRecords for a caller that ignores the values of strings, so it needs no memory for a large one.
func ReadKeys(src io.Reader, each func(*Record) error) (*Extras, error) {
	return readRecords(src, func([]byte) bool { return false }, each)
}

func readRecords(src io.Reader, keepsValue func(key []byte) bool, each func(*Record) error) (*Extras, error) {
	extras := new(Extras)
	in, err := openSnapshot(src)
	if err == nil {
		in.keep = keepsValue
		_, err = in.next(8 * int(in.tombstoneCount))
	}
	if err == nil {
		err = in.eachItem(func(it *storedItem) error { return in.record(it, each) })
	}
	if err == nil {
		err = in.readRest(extras)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return extras, nil
}

// record calls each for an item, then skips the trees that each did not read.
func (in *snapshotReader) record(it *storedItem, each func(*Record) error) error {
	r := Record{Key: it.key, Kind: it.Kind, ExpireAt: it.ExpireAt, in: in}
	if it.Kind == String {
		r.Value = it.Value
		return each(&r)
	}
	r.Key = bytes.Clone(it.key)
	c := Item{Value: bytes.Clone(it.Value)}.Collection()
	r.packed, r.trees, r.NextExpiry, r.Count = c.Packed, len(c.roots()), c.NextExpiry, int(c.Trees[0].Count)
	if r.Kind == Stream || r.Kind == Bloom {
		var first int
		r.Head, first = r.packed.At(0)
		r.packed = r.packed[first:]
	}
	if r.trees == 0 {
		r.Count = r.packed.Len()
	}
	if err := each(&r); err != nil {
		return err
	}
	return in.skipBlocks(r.trees)
}

// Each calls f for every element of a collection, in the store's encoding (see package keyspace), until f returns an
// error. It may be called only once.
func (r *Record) Each(f func(element []byte) error) error {
	if r.trees == 0 {
		return eachElement(r.packed, f)
	}
	r.trees-- // the other tree has the same elements in another order
	return r.in.eachBlock(func(b tree.Elements) error {
		if !validElements(r.Kind, 0, b) {
			return fmt.Errorf("malformed elements: %w", ErrCorrupt)
		}
		return eachElement(b, f)
	})
}

func eachElement(b tree.Elements, f func(element []byte) error) error {
	for offset := 0; offset < len(b); {
		var element []byte
		element, offset = b.At(offset)
		if err := f(element); err != nil {
			return err
		}
	}
	return nil
}
