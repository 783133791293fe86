package store

import (
	"bytes"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// Record is a key of a snapshot, as EachRecord reads it. Its bytes are good until EachRecord goes on.
type Record struct {
	Key      []byte
	Kind     Kind
	ExpireAt int64
	// Value is that of a string.
	Value []byte
	// Count is how many elements a collection has, expired ones included, and Due when the first of
	// them expires; 0: none does.
	Count int
	Due   int64
	// Head is what a stream has before its elements.
	Head []byte

	packed tree.Elements
	trees  int // that follow in the snapshot
	in     *openedSnapshot
}

// EachRecord calls each for the keys of a snapshot, in no certain order, until it returns an error. It
// makes no store, so it takes no more memory than one string needs. Only when it returns nil the snapshot
// was whole.
func EachRecord(src io.Reader, each func(*Record) error) error {
	_, err := ReadRecords(src, each)
	return err
}

// ReadRecords is EachRecord that also returns the users and documents of the snapshot.
func ReadRecords(src io.Reader, each func(*Record) error) (*Beside, error) {
	beside := new(Beside)
	in, err := openSnapshot(src)
	if err == nil {
		_, err = in.next(8 * int(in.gone))
	}
	if err == nil {
		err = in.eachItem(func(it *storedItem) error { return in.record(it, each) })
	}
	if err == nil {
		err = in.readRest(beside)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return beside, nil
}

// record calls each for an item, and reads what that has left of it.
func (in *openedSnapshot) record(it *storedItem, each func(*Record) error) error {
	r := Record{Key: it.key, Kind: it.Kind, ExpireAt: it.ExpireAt, in: in}
	if it.Kind == String {
		r.Value = it.Value
		return each(&r)
	}
	r.Key = bytes.Clone(it.key)
	c := Item{Value: bytes.Clone(it.Value)}.Collection()
	r.packed, r.trees, r.Due, r.Count = c.Packed, len(c.roots()), c.Due, int(c.Trees[0].Count)
	if r.Kind == Stream {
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
	for ; r.trees > 0; r.trees-- {
		if err := in.eachPiece(func(tree.Elements) error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

// Each calls f for the elements of a collection, as they are in the store (see package keyspace), until
// it returns an error. It can be called once.
func (r *Record) Each(f func(element []byte) error) error {
	if r.trees == 0 {
		return eachElement(r.packed, f)
	}
	r.trees-- // the other tree has the same elements in another order
	return r.in.eachPiece(func(b tree.Elements) error {
		if !areSound(r.Kind, 0, b) {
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
