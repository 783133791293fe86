package keyspace

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// nameIndex looks up elements by name in a sequence of uniquely named elements, such as hash fields or set members.
type nameIndex struct{ *sequence }

// searchResult is the position at which a name is or would be inserted. It is valid until the next change.
type searchResult struct {
	element []byte // nil if the name was not found
	// The byte range in a packed sequence.
	from, to int
	// The position in a tree.
	pos tree.Cursor
}

func (n nameIndex) name(element []byte) []byte {
	switch n.tree.Order.Named {
	case tree.Field:
		return tree.FieldOf(element)
	case tree.AfterScore:
		return element[tree.ScoreBytes:]
	}
	return element
}

// find searches for name and reports whether it exists. The result is large, so it is written to f.
func (n nameIndex) find(name []byte, f *searchResult) bool {
	f.element = nil
	if !n.large {
		f.element, f.from, f.to = n.tree.Order.FindName(n.packed, name)
		return f.element != nil
	}
	if !n.tree.SeekName(&f.pos, name) {
		return false
	}
	f.element = f.pos.Element()
	return true
}

// put inserts or replaces the element at the position set by the last find. element must not alias the store's memory.
func (n nameIndex) put(f *searchResult, element []byte) {
	if !n.large {
		if len(n.packed)-(f.to-f.from)+tree.ElementSize(len(element)) <= maxPacked {
			n.edit(f.from, f.to, element, true)
			return
		}
		if f.element != nil {
			n.edit(f.from, f.to, nil, false)
			f.element = nil
		}
		n.convertToTree()
		n.tree.SeekName(&f.pos, n.name(element))
	}
	if f.element != nil {
		n.tree.Replace(&f.pos, element)
		return
	}
	n.tree.Insert(&f.pos, element)
}

// drop removes the element located by find.
func (n nameIndex) drop(f *searchResult) {
	if n.large {
		n.tree.Remove(&f.pos)
		return
	}
	n.edit(f.from, f.to, nil, false)
}

// The scan cursor of a large collection is the top 48 bits of a name's hash, so that clients that use floating-point
// numbers can represent it exactly.
const cursorShift = 64 - 48

// scan calls f for about count elements, or until f returns false, and returns the next cursor. A scan starts and ends
// with cursor 0. It visits every element that exists throughout, despite changes between calls.
func (n nameIndex) scan(cursor uint64, count int, f func(element []byte) bool) (next uint64) {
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
	var buf [8]byte
	pos, _ := n.tree.Seek(binary.BigEndian.AppendUint64(buf[:0], cursor<<cursorShift))
	for more := n.tree.SkipLeafEnd(&pos); more; more = n.tree.Next(&pos) {
		element := pos.Element()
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
