package vm

import (
	"hash/maphash"
	"math/bits"
)

// maxScanned is the number of fields up to which comparing all keys is faster than hashing one.
const maxScanned = 8

// seed differs between processes, so clients cannot choose keys that collide. It has no effect on the order of fields.
var seed = maphash.MakeSeed()

// fields holds the entries of a table whose keys are not list indexes, in the order in which the keys were first set. A key keeps its place
// when it is set to nil, so a traversal can continue from it.
type fields struct {
	entries []field
	// slots is a hash table with linear probing that is at most half full. It holds positions in entries, counted from 1. It is nil
	// while there are at most maxScanned entries.
	slots   []uint32
	deleted gap
}

type field struct{ key, value Value }

func hash(key Value) uint {
	switch {
	case key.isString():
		return uint(maphash.String(seed, key.text()))
	case key.isNumber():
		return uint(maphash.Comparable(seed, key.float()))
	}
	return uint(maphash.Comparable(seed, key.pointer))
}

// find returns the position of a key, or -1.
func (f *fields) find(key Value) int {
	i := f.findExact(key)
	if i < 0 && key.float() == 0 { // zero and negative zero are the same key
		return f.findExact(Number(-key.float()))
	}
	return i
}

func (f *fields) findExact(key Value) int {
	if f.slots == nil {
		for i := range f.entries {
			if f.entries[i].hasKey(key) {
				return i
			}
		}
		return -1
	}
	return int(*f.slot(key)) - 1
}

func (f *field) hasKey(key Value) bool {
	return f.key.word == key.word && (f.key.pointer == key.pointer || (key.isString() && f.key.text() == key.text()))
}

// slot returns the slot that holds a key, or else the empty one where it belongs.
func (f *fields) slot(key Value) *uint32 {
	mask := uint(len(f.slots) - 1)
	for i := hash(key); ; i++ {
		slot := &f.slots[i&mask]
		if *slot == 0 || f.entries[*slot-1].hasKey(key) {
			return slot
		}
	}
}

func (f *fields) get(key Value) Value {
	i := f.find(key)
	if i < 0 {
		return Value{}
	}
	return f.entries[i].value
}

func (f *fields) set(key, v Value) {
	i := f.find(key)
	switch {
	case i >= 0:
		f.entries[i].value = v
		if !v.IsNil() {
			f.deleted.fill(i)
		}
	case !v.IsNil():
		f.add(key, v)
	}
}

func (f *fields) add(key, v Value) {
	const firstCapacity = 4
	if f.entries == nil {
		f.entries = make([]field, 0, firstCapacity)
	}
	f.entries = append(f.entries, field{key, v})
	n := len(f.entries)
	switch {
	case n <= maxScanned:
	case 2*n <= len(f.slots):
		*f.slot(key) = uint32(n)
	default:
		f.slots = make([]uint32, 2<<bits.Len(uint(n)))
		for i, e := range f.entries {
			*f.slot(e.key) = uint32(i + 1)
		}
	}
}

// from returns the first entry at or after a position whose value is not nil, and the number of entries that it has looked at before.
func (f *fields) from(position int) (key, v Value, skipped int) {
	if position < len(f.entries) && f.entries[position].value.IsNil() {
		position, skipped = f.deleted.skip(position, len(f.entries), func(i int) bool { return f.entries[i].value.IsNil() })
	}
	if position >= len(f.entries) {
		return Value{}, Value{}, skipped
	}
	return f.entries[position].key, f.entries[position].value, skipped
}
