package tree

import (
	"encoding/binary"
	"slices"
)

// leaf is a node that holds elements. In a large collection most elements have the same length, which is then stored
// only once (little endian):
//
//	+---+--------+----------+
//	| n | length | elements |
//	+---+--------+----------+
//	  2     2
//
// Such elements have no per-element overhead and can be addressed directly. If the lengths differ, the length field is
// byteLengths or wordLengths, and an array of 1-byte or 4-byte lengths precedes the elements.
type leaf []byte

const (
	leafHead = 4
	byteEach = 1<<16 - 1
	wordEach = 1<<16 - 2
)

func (l leaf) len() int {
	if len(l) == 0 {
		return 0 // the tree is empty
	}
	return int(binary.LittleEndian.Uint16(l))
}

// lengthFormat returns the common length of all elements, or byteLengths or wordLengths.
func (l leaf) form() int { return int(binary.LittleEndian.Uint16(l[2:])) }

// lengthWidth returns the size of one entry of the length array, or 0 if there is no array.
func widthOf(form int) int {
	switch form {
	case byteEach:
		return 1
	case wordEach:
		return 4
	}
	return 0
}

// length returns the length of element i.
func (l leaf) length(i int) int {
	form := l.form()
	if form < wordEach {
		return form
	}
	return l.listed(form, i)
}

func (l leaf) listed(form, i int) int {
	if form == byteEach {
		return int(l[leafHead+i])
	}
	return int(binary.LittleEndian.Uint32(l[leafHead+4*i:]))
}

// offsetOf returns the offset of element i, or the end of the leaf if i is the number of elements. It sums lengths from
// the nearer end.
func (l leaf) begin(i int) int {
	form := l.form()
	if form < wordEach {
		return leafHead + i*form
	}
	n := l.len()
	offset, from, to, sign := leafHead+n*widthOf(form), 0, i, 1
	if i > n/2 {
		offset, from, to, sign = len(l), i, n, -1
	}
	sum := 0
	if form == byteEach {
		for _, length := range l[leafHead+from : leafHead+to] {
			sum += int(length)
		}
		return offset + sign*sum
	}
	for ; from < to; from++ {
		sum += l.listed(form, from)
	}
	return offset + sign*sum
}

// offsetWithCount is offsetOf for a caller that knows the number of elements, n. The offset then does not depend on the
// header, so the CPU can overlap the cache misses for the header and the element.
func (l leaf) beginOf(i, n int) int {
	if length := (len(l) - leafHead) / n; l.form() == length {
		return leafHead + i*length
	}
	return l.begin(i)
}

// isFull reports whether a leaf exceeds the size limit and must be split.
func (l leaf) isFull(most int) bool { return l.len() > 1 && (len(l) > most || l.len() > most) }

// fits reports whether an element can replace k elements of the given total size without splitting the leaf or changing
// its length format.
func (l leaf) takes(element []byte, k, bytes, most int) bool {
	form := l.form()
	if form != len(element) && form != wordEach && (form != byteEach || len(element) > 0xff) {
		return false
	}
	return len(l)-bytes+len(element)+(1-k)*widthOf(form) <= most && l.len()-k < most
}

// splice removes k elements starting with element i, which is at offset, and inserts an element there if put is set.
// The element must fit (see fits) and must not alias the leaf. splice works in place if the capacity allows.
func (l leaf) splice(i, offset, k int, element []byte, put bool) leaf {
	form, n, added := l.form(), l.len(), -k
	width, end := widthOf(form), offset
	for at := i; at < i+k; at++ {
		end += l.length(at)
	}
	if put {
		added++
	}
	shift := added * width // how far the preceding elements move
	size := len(l) + shift + len(element) - (end - offset)
	out := l[:max(len(l), min(size, cap(l)))]
	if size > cap(l) {
		out = make(leaf, size, roomFor(size))
		copy(out, l)
	}
	first, later := leafHead+n*width, leafHead+(i+k)*width // offsets of the first element and of the lengths after the removed ones
	if shift < 0 {
		copy(out[later+shift:], out[later:first])
		copy(out[first+shift:], out[first:offset])
	}
	copy(out[offset+shift+len(element):], out[end:len(l)])
	if shift > 0 { // move back to front, to avoid overwriting data
		copy(out[first+shift:], out[first:offset])
		copy(out[later+shift:], out[later:first])
	}
	binary.LittleEndian.PutUint16(out, uint16(n+added))
	if put {
		out.setLength(form, i, len(element))
		copy(out[offset+shift:], element)
	}
	if cap(out) > roomFor(size+size/16)+128 { // release the space of deleted elements
		return slices.Clone(out[:size])
	}
	return out[:size]
}

// setLength sets the length of element i, if the leaf has a length array.
func (l leaf) setLength(form, i, length int) {
	switch form {
	case byteEach:
		l[leafHead+i] = byte(length)
	case wordEach:
		binary.LittleEndian.PutUint32(l[leafHead+4*i:], uint32(length))
	}
}

// leafRange is the elements [from, to) of a leaf.
type piece struct {
	leaf
	from, to int
}

// all returns the range of all elements of a leaf.
func (l leaf) whole() piece { return piece{l, 0, l.len()} }

// buildLeaf concatenates ranges into a new leaf without spare capacity.
func join(pieces ...piece) leaf {
	n, bytes, longest, shortest := 0, 0, 0, wordEach
	for _, p := range pieces {
		for i := p.from; i < p.to; i++ {
			length := p.length(i)
			n, bytes, longest, shortest = n+1, bytes+length, max(longest, length), min(shortest, length)
		}
	}
	form := wordEach
	switch {
	case longest == shortest && longest < wordEach:
		form = longest
	case longest <= 0xff:
		form = byteEach
	}
	size := leafHead + n*widthOf(form) + bytes
	out := slices.Grow(leaf(nil), size)[:size]
	binary.LittleEndian.PutUint16(out, uint16(n))
	binary.LittleEndian.PutUint16(out[2:], uint16(form))
	at, offset := 0, size-bytes
	for _, p := range pieces {
		if p.from == p.to {
			continue
		}
		for i := p.from; i < p.to && form >= wordEach; i++ {
			out.setLength(form, at, p.length(i))
			at++
		}
		offset += copy(out[offset:], p.leaf[p.begin(p.from):p.begin(p.to)])
	}
	return out
}

// singleElementLeaf returns a leaf with one element.
func alone(element []byte) leaf {
	form := min(len(element), wordEach)
	size := leafHead + widthOf(form) + len(element)
	out := slices.Grow(leaf(nil), size)[:size]
	binary.LittleEndian.PutUint16(out, 1)
	binary.LittleEndian.PutUint16(out[2:], uint16(form))
	out.setLength(form, 0, len(element))
	copy(out[size-len(element):], element)
	return out
}

// split splits a leaf recursively until no part is full.
func (l leaf) divide(most int) []leaf {
	if !l.isFull(most) {
		return []leaf{l}
	}
	middle := l.middle()
	return append(join(piece{l, 0, middle}).divide(most), join(piece{l, middle, l.len()}).divide(most)...)
}

// middle returns the index, greater than 0, of the element that starts closest to the middle of the leaf.
func (l leaf) middle() int {
	n := l.len()
	if l.form() < wordEach {
		return n / 2
	}
	first, best, nearest := l.begin(0), 0, len(l)
	for i, offset := 1, first+l.length(0); i < n; i++ {
		if distance := max(2*offset-first-len(l), first+len(l)-2*offset); distance < nearest {
			best, nearest = i, distance
		}
		offset += l.length(i)
	}
	return best
}

// appendTo appends the leaf's elements to dst.
func (l leaf) appendTo(dst Elements) Elements {
	for i, offset := 0, l.begin(0); i < l.len(); i++ {
		end := offset + l.length(i)
		dst, offset = AppendElement(dst, l[offset:end]), end
	}
	return dst
}

// encodedSize returns the number of bytes that appendTo appends.
func (l leaf) bytes() (sum int) {
	switch form := l.form(); form {
	default:
		return l.len() * ElementSize(form)
	case byteEach:
		sum = len(l) - leafHead // each varint length takes one byte, as in the leaf
		for _, length := range l[leafHead : leafHead+l.len()] {
			sum += int(length >> 7) // or two bytes from 128 on
		}
	case wordEach:
		for i := range l.len() {
			sum += ElementSize(l.length(i))
		}
	}
	return sum
}
