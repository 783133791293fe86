package tree

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Order defines how a tree is sorted. Keys are unique within a tree. The zero value means unordered: elements stay
// where they are inserted.
type Order struct {
	By Sorting
	// Named selects the part of an element that is its name, for ByHash.
	Named Naming
	Seed  uint64 // hash seed
}

// Sorting selects the sort key of an element.
type Sorting uint8

// The sort keys.
const (
	ByPosition Sorting = iota
	ByBytes            // the element is its key
	ByHash             // the key is the 8-byte hash of the name, followed by the name
)

// Naming selects the part of an element that is its name.
type Naming uint8

// The parts of an element that can be its name.
const (
	Whole      Naming = iota
	Field             // the field of a hash; see FieldOf
	AfterScore        // everything after the first ScoreBytes
)

// FieldOf returns the field of a hash's element. The element starts with an unsigned varint: twice the length of the
// field, plus 1 if an expiry time precedes the value.
func FieldOf(element []byte) []byte {
	if n := int(element[0]); n < 0x80 {
		end := 1 + n>>1
		return element[1:end:end]
	}
	n, size := binary.Uvarint(element)
	end := size + int(n>>1)
	return element[size:end:end]
}

func (o Order) name(element []byte) []byte {
	switch o.Named {
	case Field:
		return FieldOf(element)
	case AfterScore:
		return element[ScoreBytes:]
	}
	return element
}

// AppendKey appends the key of an element to dst.
func (o Order) AppendKey(dst, element []byte) []byte {
	if o.By == ByHash {
		return o.AppendNameKey(dst, o.name(element))
	}
	return append(dst, element...)
}

// AppendNameKey appends the ByHash key of the element with the given name to dst.
func (o Order) AppendNameKey(dst, name []byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, wyhash.Sum64(name, o.Seed)), name...)
}

// compare compares the key of an element with a key.
func (o Order) compare(element, key []byte) int {
	if o.By != ByHash {
		return bytes.Compare(element, key)
	}
	name := o.name(element)
	if c := cmp.Compare(wyhash.Sum64(name, o.Seed), prefixOf(key)); c != 0 {
		return c
	}
	return bytes.Compare(name, key[min(8, len(key)):])
}

// HashOf returns the hash of a name.
func (o Order) HashOf(name []byte) uint64 { return wyhash.Sum64(name, o.Seed) }
