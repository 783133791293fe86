package rdb

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ConvertForValkey converts a file produced by Writer to the format of Valkey 9, which encodes hashes with expiring
// fields differently.
//
// Valkey has neither XADD IDMP nor XNACK. ConvertForValkey calls reduced for each stream that loses such state; see
// keyspace.Stream.DropRedis8State.
func ConvertForValkey(to io.Writer, from io.Reader, reduced func()) error {
	f, err := NewFile(from)
	if err != nil {
		return err
	}
	w := newWriter(to, fmt.Sprintf("VALKEY%03d", firstValkeyVersion), nil)
	for {
		first := f.remaining == 0
		e, err := f.Next()
		switch {
		case errors.Is(err, io.EOF):
			w.AddIndexes(f.aux[IndexesField])
			return w.Close()
		case err != nil:
			return err
		case e.Unsupported == Function:
			err = w.AddLibrary(e.Code)
		case e.Type == typeStream5:
			reduced()
			err = w.addOldStream(e)
		default:
			err = w.addForValkey(f, e, first)
		}
		if err != nil {
			return err
		}
	}
}

// addForValkey writes the entry that f has just read: a key, or a later part of a large one.
func (w *Writer) addForValkey(f *File, e *Entry, first bool) error {
	id, r := e.Type, reader{rest: e.Value}
	if id == typeHashTTL {
		id = typeHashValkey
		r.take(8) // the base time
	}
	if first {
		w.write(AppendString(append(w.beginKey(e.DB, e.ExpireAt), id), e.Key))
	}
	if f.layout.hasCount && e.Kind != store.Stream && e.Kind != store.Document {
		if inPart := r.number(); first {
			w.write(appendNumber(w.b, inPart+f.remaining))
		}
	}
	if e.Type != typeHashTTL {
		w.out.Write(r.rest)
		return w.sum.err
	}
	valid := ReadValue(e.Type, e.Value, func(field Element) {
		b := AppendString(AppendString(w.b, field.Name), field.Value)
		w.write(binary.LittleEndian.AppendUint64(b, uint64(cmp.Or(field.ExpireAt, -1))))
	})
	if !valid {
		return fmt.Errorf("%w: hash %q", ErrCorrupt, e.Key)
	}
	return w.sum.err
}

// addOldStream writes a stream of typeStream5 in the type of Redis 7.0.
func (w *Writer) addOldStream(e *Entry) error {
	s := keyspace.OpenStream(store.New(0), nil, store.Item{})
	if !ReadStream(e.Type, e.Value, &s) {
		return fmt.Errorf("%w: stream %q", ErrCorrupt, e.Key)
	}
	s.DropRedis8State()
	value := AppendStream(nil, &s, math.MaxInt)
	w.write(AppendString(append(w.beginKey(e.DB, e.ExpireAt), value[0]), e.Key))
	w.out.Write(value[1:])
	return w.sum.err
}
