package rdb

import (
	"encoding/binary"
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// A stream is encoded as packs of entries, followed by its metadata and groups. A pack is a base ID followed by a
// listpack that holds a header and the entries:
//
//	count, 0, field count, field names, 0                     header with the shared field names
//	2, ms, seq, values, length                                entry with the shared field names
//	0, ms, seq, field count, names and values, length         entry with its own field names
//
// ms and seq are relative to the base ID, and length is the number of preceding elements in the entry.
const (
	packEntries     = 50
	entryDeleted    = 1
	entrySameFields = 2
)

// streamWriter encodes a stream incrementally. Call Add for each entry, then End.
type streamWriter struct {
	id        byte // RDB type
	remaining int  // entries not yet added
	first     keyspace.ID
	// State of the current pack.
	packRemaining int // entries left in the pack
	baseID        keyspace.ID
	names         [][]byte
	values        [][]byte // values of the current entry
	pack          packWriter
}

// AppendStream appends the type and value of a stream. It stops early once it has appended more than limit bytes.
func AppendStream(dst []byte, s *keyspace.Stream, limit int) []byte {
	return appendStream(dst, streamTypeOf(s), s, limit)
}

// AppendStreamWithActiveTimes is like AppendStream, but always keeps the active times of consumers, which Redis 7.0 cannot read.
func AppendStreamWithActiveTimes(dst []byte, s *keyspace.Stream) []byte {
	return appendStream(dst, max(streamTypeOf(s), typeStream3), s, math.MaxInt)
}

func appendStream(dst []byte, id byte, s *keyspace.Stream, limit int) []byte {
	from := len(dst)
	dst, entries := beginStream(append(dst, id), id, s.Len())
	s.Each(keyspace.ID{}, func(e *keyspace.StreamEntry) bool {
		dst = entries.Add(dst, e)
		return len(dst)-from <= limit
	})
	return entries.End(dst, s)
}

// streamTypeOf returns the type of Redis 7.0, unless the stream has state that needs the type of Redis 8.8.
func streamTypeOf(s *keyspace.Stream) byte {
	if _, isSet := s.Idempotency(); isSet || s.HasReleased() {
		return typeStream5
	}
	return typeStream2
}

// beginStream appends the start of a stream value with the given type and number of entries.
func beginStream(dst []byte, id byte, entries int) ([]byte, *streamWriter) {
	return appendLength(dst, (entries+packEntries-1)/packEntries), &streamWriter{id: id, remaining: entries}
}

// Add encodes the next entry, and appends its pack to dst once the pack is complete.
func (w *streamWriter) Add(dst []byte, e *keyspace.StreamEntry) []byte {
	names := make([][]byte, 0, e.Fields)
	w.values = w.values[:0]
	e.Each(func(name, value []byte) {
		names = append(names, name)
		w.values = append(w.values, value)
	})
	if w.packRemaining == 0 {
		w.begin(e.ID, names)
	}
	w.addEntry(e.ID, names)
	w.remaining--
	if w.packRemaining--; w.packRemaining > 0 {
		return dst
	}
	dst = binary.BigEndian.AppendUint64(append(dst, streamIDBytes), w.baseID.Ms)
	dst = binary.BigEndian.AppendUint64(dst, w.baseID.Seq)
	pack := w.pack.end()
	return append(appendLength(dst, len(pack)), pack...)
}

func (w *streamWriter) begin(id keyspace.ID, names [][]byte) {
	if w.first == (keyspace.ID{}) {
		w.first = id
	}
	w.packRemaining, w.baseID, w.names = min(packEntries, w.remaining), id, nil
	w.pack = packWriter{b: append(w.pack.b[:0], 0, 0, 0, 0, 0, 0)}
	w.pack.integer(int64(w.packRemaining))
	w.pack.integer(0)
	w.pack.integer(int64(len(names)))
	for _, name := range names {
		w.names = append(w.names, append([]byte{}, name...))
		w.pack.text(name)
	}
	w.pack.integer(0)
}

func (w *streamWriter) addEntry(id keyspace.ID, names [][]byte) {
	common := len(names) == len(w.names)
	for i := 0; common && i < len(names); i++ {
		common = string(names[i]) == string(w.names[i])
	}
	flags, length := int64(0), 2*len(names)+4
	if common {
		flags, length = entrySameFields, len(names)+3
	}
	w.pack.integer(flags)
	w.pack.integer(int64(id.Ms - w.baseID.Ms))
	w.pack.integer(int64(id.Seq - w.baseID.Seq))
	if !common {
		w.pack.integer(int64(len(names)))
	}
	for i, value := range w.values {
		if !common {
			w.pack.text(names[i])
		}
		w.pack.text(value)
	}
	w.pack.integer(int64(length))
}

// End appends the stream's metadata and consumer groups.
func (w *streamWriter) End(dst []byte, s *keyspace.Stream) []byte {
	state, isType5 := s.State(), w.id == typeStream5
	dst = appendNumber(dst, uint64(s.Len()))
	for _, id := range []keyspace.ID{state.Last, w.first, state.Deleted} {
		dst = appendNumber(appendNumber(dst, id.Ms), id.Seq)
	}
	dst = appendNumber(dst, state.Added)
	dst = appendLength(dst, s.Groups())
	s.EachGroup(func(name []byte, g *keyspace.Group) bool {
		dst = append(appendLength(dst, len(name)), name...)
		dst = appendNumber(appendNumber(dst, g.Last.Ms), g.Last.Seq)
		dst = appendNumber(dst, uint64(g.Read))
		dst = appendLength(dst, s.NumPending(g))
		s.EachPending(g, keyspace.ID{}, func(p *keyspace.Pending) bool {
			dst = binary.LittleEndian.AppendUint64(appendRawID(dst, p.ID), uint64(p.Delivered))
			dst = appendNumber(dst, p.Count)
			return true
		})
		dst = appendLength(dst, s.Consumers(g))
		s.EachConsumer(g, func(name []byte, c *keyspace.Consumer) bool {
			dst = append(appendLength(dst, len(name)), name...)
			dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Seen))
			if w.id >= typeStream3 {
				dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Active))
			}
			dst = appendLength(dst, s.NumOwned(g, c))
			s.EachOwned(g, c, keyspace.ID{}, func(p *keyspace.Pending) bool {
				dst = appendRawID(dst, p.ID)
				return true
			})
			return true
		})
		if isType5 {
			dst = appendReleased(dst, s, g)
		}
		return true
	})
	if isType5 {
		dst = appendIdempotency(dst, s)
	}
	return dst
}

func appendReleased(dst []byte, s *keyspace.Stream, g *keyspace.Group) []byte {
	dst = appendLength(dst, s.NumReleased(g))
	s.EachByTime(g, func(p *keyspace.Pending) bool {
		if p.IsReleased() {
			dst = appendRawID(dst, p.ID)
		}
		return p.IsReleased()
	})
	return dst
}

func appendIdempotency(dst []byte, s *keyspace.Stream) []byte {
	x, _ := s.Idempotency()
	producers := s.Messages(0)
	dst = appendLength(appendNumber(appendNumber(dst, x.Seconds), x.MaxMessages), len(producers))
	for _, messages := range producers {
		dst = appendLength(AppendString(dst, messages[0].Producer), len(messages))
		for _, m := range messages {
			dst = appendNumber(appendNumber(AppendString(dst, m.ID), m.Entry.Ms), m.Entry.Seq)
		}
	}
	return appendNumber(appendNumber(dst, x.Added), x.Duplicates)
}

func appendRawID(dst []byte, id keyspace.ID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Ms), id.Seq)
}

// appendNumber is like appendLength but accepts any uint64.
func appendNumber(dst []byte, n uint64) []byte {
	if n < 1<<32 {
		return appendLength(dst, int(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, length64), n)
}

// packWriter writes a listpack; see packs.go.
type packWriter struct {
	b []byte
	n int
}

func (w *packWriter) integer(v int64) {
	from := len(w.b)
	switch {
	case v >= 0 && v < 0x80:
		w.b = append(w.b, byte(v))
	case v == int64(int16(v)):
		w.b = binary.LittleEndian.AppendUint16(append(w.b, 0xf1), uint16(v))
	case v == int64(int32(v)):
		w.b = binary.LittleEndian.AppendUint32(append(w.b, 0xf3), uint32(v))
	default:
		w.b = binary.LittleEndian.AppendUint64(append(w.b, 0xf4), uint64(v))
	}
	w.endEntry(from)
}

func (w *packWriter) text(s []byte) {
	from := len(w.b)
	switch n := len(s); {
	case n < 1<<6:
		w.b = append(w.b, 0x80|byte(n))
	case n < 1<<12:
		w.b = append(w.b, 0xe0|byte(n>>8), byte(n))
	default:
		w.b = binary.LittleEndian.AppendUint32(append(w.b, 0xf0), uint32(n))
	}
	w.b = append(w.b, s...)
	w.endEntry(from)
}

// endEntry appends the entry's length for backward traversal, seven bits per byte, most significant first.
func (w *packWriter) endEntry(from int) {
	w.n++
	length, size := len(w.b)-from, 1
	for limit := 1<<7 - 1; length > limit; limit = limit<<7 | 0x7f {
		size++
	}
	for i := size - 1; i >= 0; i-- {
		digit := byte(length>>(7*i)) & 0x7f
		if i < size-1 {
			digit |= 0x80
		}
		w.b = append(w.b, digit)
	}
}

func (w *packWriter) end() []byte {
	w.b = append(w.b, 0xff)
	binary.LittleEndian.PutUint32(w.b, uint32(len(w.b)))
	binary.LittleEndian.PutUint16(w.b[4:], uint16(min(w.n, 1<<16-1)))
	return w.b
}
