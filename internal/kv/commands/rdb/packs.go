package rdb

import (
	"encoding/binary"
	"strconv"
)

// A pack is a string that holds the elements of a small collection. There are four encodings, shown with field sizes in
// bytes. Integers are little-endian unless noted otherwise.
//
//	listpack: total size (4), entry count (2), entries, ff
//	ziplist:  total size (4), offset of the last entry (4), entry count (2), entries, ff
//	intset:   integer size (4), count (4), integers
//	zipmap:   field count (1), entries, ff
type pack struct {
	reader
	// next reads an entry, formatting an integer into buf.
	next func(r *reader, buf []byte) []byte
	end  int // size of the terminator
}

type packing uint8

const (
	unpacked packing = iota
	listpack
	ziplist
	intset
	zipmap
)

func (p packing) open(b []byte) pack {
	r := reader{rest: b}
	switch p {
	case listpack:
		r.take(6)
		return pack{r, listpackEntry, 1}
	case ziplist:
		r.take(10)
		return pack{r, ziplistEntry, 1}
	case zipmap:
		r.take(1)
		return pack{r, zipmapEntry(), 1}
	}
	head := r.take(8)
	if head == nil {
		return pack{reader: r}
	}
	size := uint64(binary.LittleEndian.Uint32(head))
	r.bad = size != 2 && size != 4 && size != 8 || uint64(len(r.rest)) != size*uint64(binary.LittleEndian.Uint32(head[4:]))
	return pack{r, func(r *reader, buf []byte) []byte { return r.integer(size, buf) }, 0}
}

// more reports whether there is another entry.
func (p *pack) more() bool {
	if p.bad || len(p.rest) > p.end {
		return !p.bad
	}
	p.bad = len(p.rest) != p.end || p.end == 1 && p.rest[0] != 0xff
	return false
}

// integer reads a signed integer of size bytes and formats it into buf.
func (r *reader) integer(size uint64, buf []byte) []byte {
	n := int64(0)
	for i, b := range r.take(size) {
		n |= int64(b) << (8 * i)
	}
	unused := 64 - 8*size
	return strconv.AppendInt(buf[:0], n<<unused>>unused, 10)
}

// listpackEntry reads a listpack entry. Its leading bits select the encoding, and it ends with its own length, for
// backward traversal:
//
//	0nnnnnnn             7-bit unsigned integer
//	10nnnnnn             string of that length
//	110nnnnn n           13-bit signed integer, big-endian
//	1110nnnn n           string of that length, big-endian
//	11110000 nnnn        string of that length
//	11110001 to 11110100 signed integer of 2, 3, 4 or 8 bytes
func listpackEntry(r *reader, buf []byte) (entry []byte) {
	before := len(r.rest)
	switch first := r.byte(); {
	case first < 0x80:
		entry = strconv.AppendInt(buf[:0], int64(first), 10)
	case first < 0xc0:
		entry = r.take(uint64(first & 0x3f))
	case first < 0xe0:
		n := int64(first&0x1f)<<8 | int64(r.byte())
		entry = strconv.AppendInt(buf[:0], n<<51>>51, 10)
	case first < 0xf0:
		entry = r.take(uint64(first&0xf)<<8 | uint64(r.byte()))
	case first == 0xf0:
		if b := r.take(4); b != nil {
			entry = r.take(uint64(binary.LittleEndian.Uint32(b)))
		}
	case first <= 0xf4:
		entry = r.integer([]uint64{2, 3, 4, 8}[first-0xf1], buf)
	default:
		r.bad = true
	}
	size := uint64(1) // size of the trailing length
	for n := before - len(r.rest); n > 127; n >>= 7 {
		size++
	}
	r.take(size)
	return entry
}

// ziplistEntry reads a ziplist entry. It starts with the length of the previous entry, as one byte or as fe and four
// bytes. The next bits select the encoding:
//
//	00nnnnnn             string of that length
//	01nnnnnn n           string of that length, big-endian
//	10000000 nnnn        string of that length, big-endian
//	11000000             signed integer of 2 bytes; 11010000: 4, 11100000: 8, 11110000: 3, 11111110: 1
//	1111nnnn             the integer n-1
func ziplistEntry(r *reader, buf []byte) []byte {
	if r.byte() == 0xfe {
		r.take(4)
	}
	switch first := r.byte(); {
	case first < 0x40:
		return r.take(uint64(first))
	case first < 0x80:
		return r.take(uint64(first&0x3f)<<8 | uint64(r.byte()))
	case first == 0x80:
		if b := r.take(4); b != nil {
			return r.take(uint64(binary.BigEndian.Uint32(b)))
		}
	case first == 0xc0:
		return r.integer(2, buf)
	case first == 0xd0:
		return r.integer(4, buf)
	case first == 0xe0:
		return r.integer(8, buf)
	case first == 0xf0:
		return r.integer(3, buf)
	case first == 0xfe:
		return r.integer(1, buf)
	case first > 0xf0 && first < 0xfe:
		return strconv.AppendInt(buf[:0], int64(first&0xf)-1, 10)
	default:
		r.bad = true
	}
	return nil
}

// zipmapEntry returns a function that reads alternating zipmap fields and values. Each starts with its length, as one
// byte or as fe and four bytes. A value's length is followed by the number of padding bytes after the value.
func zipmapEntry() func(*reader, []byte) []byte {
	isValue := true
	return func(r *reader, _ []byte) []byte {
		isValue = !isValue
		length, unused := uint64(r.byte()), uint64(0)
		if length == 0xfe {
			length = 0
			if b := r.take(4); b != nil {
				length = uint64(binary.LittleEndian.Uint32(b))
			}
		}
		if isValue {
			unused = uint64(r.byte())
		}
		entry := r.take(length)
		r.take(unused)
		return entry
	}
}
