package bloom

import (
	"encoding/binary"
	"errors"
)

// An encoded filter is its head, followed by its stored blocks in the order of their numbers. The head is, little endian:
//
//	+---------+-----------+-----------+----------+-------+
//	| version | precision | expansion | capacity | items |
//	+---------+-----------+-----------+----------+-------+
//	     1          1           2           4        4
const (
	// HeadBytes is the size of an encoded Head.
	HeadBytes = 12
	version   = 1
)

// ErrMalformed is the error for bytes that are not an encoded filter.
var ErrMalformed = errors.New("the value is not a Bloom filter in ringkv's encoding: use the unchanged value from a dump")

// Head is the state of a filter apart from its blocks.
type Head struct {
	Shape
	// Items is the number of items that have been added. It determines how many layers exist.
	Items int64
}

// Append appends the encoding of h.
func (h Head) Append(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint16(append(dst, version, byte(h.Precision)), uint16(h.Expansion))
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(dst, uint32(h.Capacity)), uint32(h.Items))
}

// ReadHead decodes the result of Head.Append without validating it.
func ReadHead(b []byte) (h Head) {
	h.Precision, h.Expansion = int(b[1]), int64(binary.LittleEndian.Uint16(b[2:]))
	h.Capacity, h.Items = int64(binary.LittleEndian.Uint32(b[4:])), int64(binary.LittleEndian.Uint32(b[8:]))
	return h
}

// Decode validates an untrusted encoded filter, and returns its parts or ErrMalformed. The blocks alias b.
func Decode(b []byte) (h Head, blocks [][]byte, err error) {
	if len(b) < HeadBytes || b[0] != version {
		return Head{}, nil, ErrMalformed
	}
	if h = ReadHead(b); !h.IsValid() || h.Items > h.Last(h.Items).Total.Capacity {
		return Head{}, nil, ErrMalformed
	}
	l, previous := h.First(), int64(-1)
	for b = b[HeadBytes:]; len(b) >= numberBytes; b = b[l.BlockBytes():] {
		number := int64(binary.BigEndian.Uint32(b))
		for number >= l.Total.Blocks && l.Total.Capacity < h.Items {
			h.Next(&l)
		}
		if number <= previous || number >= l.Total.Blocks || len(b) < l.BlockBytes() {
			break
		}
		blocks, previous = append(blocks, b[:l.BlockBytes()]), number
	}
	if len(b) > 0 {
		return Head{}, nil, ErrMalformed
	}
	return h, blocks, nil
}
