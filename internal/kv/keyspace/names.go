package keyspace

import (
	"bytes"
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// names looks up elements by name in a sequence of uniquely named elements, such as hash fields or set members.
type names struct{ *sequence }

// found is the position at which a name is or would be inserted. It is valid until the next change.
type found struct {
	element []byte // nil if the name was not found
	// The byte range in a packed sequence.
	from, to int
	// The position in a tree.
	place tree.Place
}

func (n names) name(element []byte) []byte {
	switch n.tree.Order.Named {
	case tree.Field:
		return tree.FieldOf(element)
	case tree.AfterScore:
		return element[tree.ScoreBytes:]
	}
	return element
}

// find searches for name and reports whether it exists. The result is large, so it is written to f.
func (n names) find(name []byte, f *found) bool {
	f.element = nil
	if !n.large {
		for f.from, f.to = 0, 0; f.from < len(n.packed); f.from = f.to {
			var element []byte
			if element, f.to = n.packed.At(f.from); bytes.Equal(n.name(element), name) {
				f.element = element
				return true
			}
		}
		f.to = f.from
		return false
	}
	if !n.tree.SeekName(&f.place, name) {
		return false
	}
	f.element = f.place.Element()
	return true
}

// put inserts or replaces the element at the position set by the last find. element must not alias the store's memory.
func (n names) put(f *found, element []byte) {
	if !n.large {
		if len(n.packed)-(f.to-f.from)+tree.ElementSize(len(element)) <= maxPacked {
			n.edit(f.from, f.to, element, true)
			return
		}
		if f.element != nil {
			n.edit(f.from, f.to, nil, false)
			f.element = nil
		}
		n.grow()
		n.tree.SeekName(&f.place, n.name(element))
	}
	if f.element != nil {
		n.tree.Replace(&f.place, element)
		return
	}
	n.tree.Insert(&f.place, element)
}

// drop removes the element located by find.
func (n names) drop(f *found) {
	if n.large {
		n.tree.Remove(&f.place)
		return
	}
	n.edit(f.from, f.to, nil, false)
}

// The scan cursor of a large collection is the top 48 bits of a name's hash, so that clients that use floating-point
// numbers can represent it exactly.
const cursorShift = 64 - 48

// scan calls f for about count elements, or until f returns false, and returns the next cursor. A scan starts and ends
// with cursor 0. It visits every element that exists throughout, despite changes between calls.
func (n names) scan(cursor uint64, count int, f func(element []byte) bool) (next uint64) {
	if !n.large {
		n.each(0, func(element []byte) bool {
			f(element)
			return true // a packed sequence is returned in one call
		})
		return 0
	}
	if cursor >= 1<<(64-cursorShift) {
		return 0
	}
	var room [8]byte
	place, _ := n.tree.Seek(binary.BigEndian.AppendUint64(room[:0], cursor<<cursorShift))
	for more := n.tree.Settle(&place); more; more = n.tree.Next(&place) {
		element := place.Element()
		at := n.tree.Order.HashOf(n.name(element)) >> cursorShift
		if count <= 0 && at != cursor { // elements that share a cursor are returned in the same call
			return at
		}
		if count--; !f(element) {
			count = 0
		}
		cursor = at
	}
	return 0
}
