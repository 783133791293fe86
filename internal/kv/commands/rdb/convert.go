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

// Conversion adapts a file produced by Writer to another server.
type Conversion struct {
	// Valkey selects the format of Valkey 9, which encodes hashes with expiring fields differently. It has neither XADD IDMP nor XNACK;
	// see keyspace.Stream.DropRedis8State.
	Valkey bool
	// SkipBloom leaves out Bloom filters, which only ringkv can load.
	SkipBloom bool
}

// Convert copies a file. It calls reduced for each key that is left out or loses state.
func (c Conversion) Convert(to io.Writer, from io.Reader, reduced func(store.Kind)) error {
	f, err := NewFile(from)
	if err != nil {
		return err
	}
	w := c.newWriter(to)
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
		case e.Kind == store.Bloom && c.SkipBloom:
			reduced(e.Kind)
		case e.Type == typeStream5 && c.Valkey:
			reduced(e.Kind)
			err = w.addOldStream(e)
		default:
			err = c.copyEntry(w, f, e, first)
		}
		if err != nil {
			return err
		}
	}
}

func (c Conversion) newWriter(to io.Writer) *Writer {
	if c.Valkey {
		return newWriter(to, fmt.Sprintf("VALKEY%03d", firstValkeyVersion), nil)
	}
	return NewWriter(to)
}

// copyEntry writes the entry that f has just read: a key, or a later part of a large one.
func (c Conversion) copyEntry(w *Writer, f *File, e *Entry, first bool) error {
	id, r := e.Type, reader{rest: e.Value}
	var baseTime []byte
	if id == typeHashTTL {
		if baseTime = r.take(8); c.Valkey {
			id, baseTime = typeHashValkey, nil
		}
	}
	if first {
		w.write(append(AppendString(append(w.beginKey(e.DB, e.ExpireAt), id), e.Key), baseTime...))
	}
	if f.layout.hasCount && e.Kind != store.Stream && !IsModuleKind(e.Kind) {
		if inPart := r.number(); first {
			w.write(appendNumber(w.b, inPart+f.remaining))
		}
	}
	if id == e.Type {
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
