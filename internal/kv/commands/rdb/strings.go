package rdb

import (
	"encoding/binary"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A string is either a length followed by that many bytes, or one of four special encodings. The first byte selects
// which:
//
//	00nnnnnn            6-bit length
//	01nnnnnn n          14-bit length, big-endian
//	10000000 nnnn       32-bit length, big-endian
//	10000001 nnnnnnnn   64-bit length, big-endian
//	11000000 n          decimal string stored as an 8-bit integer
//	11000001 nn         the same with 16 bits, little-endian
//	11000010 nnnn       the same with 32 bits, little-endian
//	11000011            LZF: compressed length, length, compressed bytes
const (
	length14 = 0x40
	length32 = 0x80
	length64 = 0x81
	int8Bit  = 0xc0
	int16Bit = 0xc1
	int32Bit = 0xc2
	lzf      = 0xc3
)

// AppendString appends an encoded string, without compression.
func AppendString(dst, s []byte) []byte {
	if n, ok := command.ParseInt(s); ok {
		switch {
		case n == int64(int8(n)):
			return append(dst, int8Bit, byte(n))
		case n == int64(int16(n)):
			return binary.LittleEndian.AppendUint16(append(dst, int16Bit), uint16(n))
		case n == int64(int32(n)):
			return binary.LittleEndian.AppendUint32(append(dst, int32Bit), uint32(n))
		}
	}
	return append(appendLength(dst, len(s)), s...)
}

func appendLength(dst []byte, n int) []byte {
	switch {
	case n < 1<<6:
		return append(dst, byte(n))
	case n < 1<<14:
		return append(dst, length14|byte(n>>8), byte(n))
	case n < 1<<32:
		return binary.BigEndian.AppendUint32(append(dst, length32), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, length64), uint64(n))
}

// reader decodes RDB primitives. After malformed input it sets bad, and all further reads return zero values.
type reader struct {
	rest []byte
	bad  bool
	// budget is the number of bytes that decompression may still produce.
	budget uint64
	// With isMeasuring, compressed strings are read as nil. In any case, expanded is the sum of their lengths so far.
	isMeasuring bool
	expanded    uint64
	// refill, if set, tries to extend rest to at least n bytes.
	refill func(n uint64)
}

// maxDecompressedBytes limits the total decompressed size of one payload.
const maxDecompressedBytes = 512 << 20

func (r *reader) take(n uint64) []byte {
	if n > uint64(len(r.rest)) && r.refill != nil && !r.bad {
		r.refill(n)
	}
	if r.bad || n > uint64(len(r.rest)) {
		r.bad = true
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) uint64() uint64 {
	if b := r.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// length reads the rest of a length, given its first byte.
func (r *reader) length(first byte) uint64 {
	switch {
	case first < length14:
		return uint64(first)
	case first < length32:
		return uint64(first&^length14)<<8 | uint64(r.byte())
	case first == length32:
		if b := r.take(4); b != nil {
			return uint64(binary.BigEndian.Uint32(b))
		}
	case first == length64:
		if b := r.take(8); b != nil {
			return binary.BigEndian.Uint64(b)
		}
	default:
		r.bad = true
	}
	return 0
}

// string reads a string. The result aliases the input, is newly allocated if it was compressed, or is formatted into
// buf if it was an integer.
func (r *reader) string(buf []byte) []byte {
	number := int64(0)
	switch first := r.byte(); first {
	case int8Bit:
		number = int64(int8(r.byte()))
	case int16Bit:
		if b := r.take(2); b != nil {
			number = int64(int16(binary.LittleEndian.Uint16(b)))
		}
	case int32Bit:
		if b := r.take(4); b != nil {
			number = int64(int32(binary.LittleEndian.Uint32(b)))
		}
	case lzf:
		in, length := r.compressed()
		if r.isMeasuring {
			return nil
		}
		if r.bad || length > min(command.MaxValueBytes, r.budget) {
			r.bad = true
			return nil
		}
		r.budget -= length
		out, ok := decompress(in, int(length))
		r.bad = !ok
		return out
	default:
		return r.take(r.length(first))
	}
	return strconv.AppendInt(buf[:0], number, 10)
}

// compressed reads what follows the first byte of a compressed string.
func (r *reader) compressed() (in []byte, length uint64) {
	size := r.number()
	length = r.number()
	in = r.take(size)
	r.expanded += min(length, maxDecompressedBytes)
	return in, length
}

// maxIntDigits is the maximum length of a decimal int64, including the sign.
const maxIntDigits = 20
