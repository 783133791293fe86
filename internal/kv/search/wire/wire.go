// Package wire encodes the definitions, requests and results of searches as sequences of values without names or types:
//
//	integer   unsigned varint
//	boolean   the integer 0 or 1
//	uint64    8 bytes, little endian
//	float     the bits of a float64, as a uint64
//	bytes     length as an integer, then the bytes
//	list      count as an integer, then that many bytes values
package wire

import (
	"encoding/binary"
	"math"
)

// Writer appends values to Buf.
type Writer struct{ Buf []byte }

// Int appends an integer that is not negative.
func (w *Writer) Int(n int) { w.Buf = binary.AppendUvarint(w.Buf, uint64(n)) }

// Bool appends a boolean.
func (w *Writer) Bool(b bool) {
	if b {
		w.Int(1)
	} else {
		w.Int(0)
	}
}

// Uint64 appends a uint64.
func (w *Writer) Uint64(n uint64) { w.Buf = binary.LittleEndian.AppendUint64(w.Buf, n) }

// Float appends a float.
func (w *Writer) Float(f float64) {
	w.Uint64(math.Float64bits(f))
}

// Bytes appends a byte string.
func (w *Writer) Bytes(b []byte) {
	w.Int(len(b))
	w.Buf = append(w.Buf, b...)
}

// String is like Bytes.
func (w *Writer) String(s string) {
	w.Int(len(s))
	w.Buf = append(w.Buf, s...)
}

// List appends byte strings.
func (w *Writer) List(list [][]byte) {
	w.Int(len(list))
	for _, b := range list {
		w.Bytes(b)
	}
}

// Reader reads what a Writer has written. Once its input turns out to be malformed, it returns zero values. Its results alias the input.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a Reader of b.
func NewReader(b []byte) *Reader { return &Reader{rest: b} }

// IsDone reports whether the input was well formed, and has been read to its end.
func (r *Reader) IsDone() bool { return !r.failed && len(r.rest) == 0 }

// More reports whether any input is left.
func (r *Reader) More() bool { return len(r.rest) > 0 }

func (r *Reader) fail() { r.rest, r.failed = nil, true }

// Int reads an integer.
func (r *Reader) Int() int {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > math.MaxInt {
		r.fail()
		return 0
	}
	r.rest = r.rest[size:]
	return int(n)
}

// Count reads the number of the values that follow. It is at most the number of bytes left, so it is safe to allocate that many.
func (r *Reader) Count() int {
	n := r.Int()
	if n > len(r.rest) {
		r.fail()
		return 0
	}
	return n
}

// Bool reads a boolean.
func (r *Reader) Bool() bool { return r.Int() != 0 }

// Uint64 reads a uint64.
func (r *Reader) Uint64() uint64 {
	if len(r.rest) < 8 {
		r.fail()
		return 0
	}
	n := binary.LittleEndian.Uint64(r.rest)
	r.rest = r.rest[8:]
	return n
}

// Float reads a float.
func (r *Reader) Float() float64 { return math.Float64frombits(r.Uint64()) }

// Bytes reads a byte string.
func (r *Reader) Bytes() []byte {
	n := r.Count()
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// List reads byte strings.
func (r *Reader) List() [][]byte {
	list := make([][]byte, r.Count())
	for i := range list {
		list[i] = r.Bytes()
	}
	return list
}
