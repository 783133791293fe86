package rdb

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"io"
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Writer writes an RDB file one key at a time. Redis 7.0 and later can read it, or 7.4 and later if it has hashes with
// expiring fields.
type Writer struct {
	out *bufio.Writer // errors are sticky
	sum *checksumWriter
	b   []byte // scratch buffer
	db  int    // database of the last key
}

// NewWriter starts a file with the given auxiliary fields, as alternating names and values.
func NewWriter(w io.Writer, aux ...string) *Writer {
	return newWriter(w, fmt.Sprintf("REDIS%04d", version), aux)
}

func newWriter(w io.Writer, magic string, aux []string) *Writer {
	sum := &checksumWriter{w: w, sum: math.MaxUint64}
	f := &Writer{out: bufio.NewWriterSize(sum, 256<<10), sum: sum}
	f.write(append(f.b, magic...))
	for i := 0; i < len(aux); i += 2 {
		f.write(AppendString(AppendString(append(f.b, opAux), []byte(aux[i])), []byte(aux[i+1])))
	}
	f.write(append(f.b, opDatabase, 0))
	return f
}

// write writes b and keeps it for reuse as the scratch buffer.
func (w *Writer) write(b []byte) {
	w.out.Write(b)
	w.b = b[:0]
}

// AddLibrary writes a function library.
func (w *Writer) AddLibrary(code []byte) error {
	w.write(AppendString(append(w.b, opFunction), code))
	return w.sum.err
}

// AddIndexes writes IndexesField, unless script is empty.
func (w *Writer) AddIndexes(script string) {
	if script != "" {
		w.write(AppendString(AppendString(append(w.b, opAux), []byte(IndexesField)), []byte(script)))
	}
}

// beginKey returns the database and expiration records that precede a key's type.
func (w *Writer) beginKey(db int, expireAt int64) []byte {
	b := w.b
	if db != w.db {
		w.db = db
		b = append(b, opDatabase, byte(db))
	}
	if expireAt != 0 {
		b = binary.LittleEndian.AppendUint64(append(b, opExpireMillis), uint64(expireAt))
	}
	return b
}

// Add writes a key from a store snapshot.
func (w *Writer) Add(r *store.Record) error {
	db, name := ring.ParseStoredKey(r.Key)
	b := w.beginKey(db, r.ExpireAt)
	if r.Kind == store.String {
		w.write(AppendString(append(b, typeString), name))
		w.write(AppendString(w.b, r.Value))
		return w.sum.err
	}
	switch r.Kind {
	case store.Stream:
		return w.addStream(r, name, b)
	case store.Document:
		return w.addModuleValue(r, documentID, name, b)
	case store.Bloom:
		return w.addModuleValue(r, bloomID, name, b)
	}
	// The key goes between the type byte and the rest of the value's header.
	from := len(b)
	if r.NextExpiry != 0 {
		b = BeginHashWithTTLs(b, r.NextExpiry, r.Count)
	} else {
		b = Begin(b, r.Kind, r.Count)
	}
	head := string(b[from+1:])
	w.write(append(AppendString(b[:from+1], name), head...))
	return r.Each(func(element []byte) error {
		e := keyspace.Decode(r.Kind, element)
		b := w.b
		if r.NextExpiry != 0 {
			b = AppendFieldTTL(b, e.ExpireAt, r.NextExpiry)
		}
		b = AppendString(b, e.Name)
		switch r.Kind {
		case store.Hash:
			b = AppendString(b, e.Value)
		case store.SortedSet:
			b = AppendScore(b, e.Score)
		}
		w.write(b)
		return w.sum.err
	})
}

// addModuleValue writes a JSON document or a Bloom filter. b holds the records that precede its type.
func (w *Writer) addModuleValue(r *store.Record, moduleID uint64, name, b []byte) error {
	var pieces []byte
	if err := r.Each(func(piece []byte) error { pieces = append(pieces, piece...); return nil }); err != nil {
		return err
	}
	w.write(appendModuleValue(AppendString(append(b, typeModule), name), moduleID, [][]byte{r.Head, pieces}))
	return w.sum.err
}

// addStream writes a stream. b holds the records that precede its type.
func (w *Writer) addStream(r *store.Record, name, b []byte) error {
	s := keyspace.LoadStream(r.Head)
	var entries *streamWriter
	begin := func() { // the type depends on the groups and producers, which precede the entries
		if entries == nil {
			id := streamTypeOf(&s)
			b, entries = beginStream(AppendString(append(b, id), name), id, s.Len())
			w.write(b)
		}
	}
	err := r.Each(func(element []byte) error {
		if e, isEntry := s.Load(element); isEntry {
			begin()
			w.write(entries.Add(w.b, &e))
		}
		return w.sum.err
	})
	if err == nil {
		begin()
		w.write(entries.End(w.b, &s))
		err = w.sum.err
	}
	return err
}

// Close writes the end marker and checksum, and flushes the file.
func (w *Writer) Close() error {
	w.write(append(w.b, opEnd))
	if err := w.out.Flush(); err != nil {
		return err
	}
	w.write(binary.LittleEndian.AppendUint64(w.b, ^w.sum.sum))
	return w.out.Flush()
}

// checksumWriter computes the checksum of the bytes written through it.
type checksumWriter struct {
	w   io.Writer
	sum uint64
	err error
}

// Write implements io.Writer.
func (w *checksumWriter) Write(b []byte) (int, error) {
	w.sum = crc64.Update(w.sum, jones, b)
	n, err := w.w.Write(b)
	w.err = err
	return n, err
}
