package tree

import (
	"encoding/binary"
	"slices"
)

// leaf is a node with elements, little endian. Those of a large collection mostly have the same length, which is
// there once:
//
//	+---+--------+----------+
//	| n | length | elements |
//	+---+--------+----------+
//	  2     2
//
// So they take no more than their bytes, and each is found without looking at the others. Elements that differ have
// byteEach or wordEach in the place of the length, and before the first element the lengths of all, with a byte or
// with four for each.
type leaf []byte

const (
	leafHead = 4
	byteEach = 1<<16 - 1
	wordEach = 1<<16 - 2
)

func (l leaf) len() int {
	if len(l) == 0 {
		return 0 // there is no leaf
	}
	return int(binary.LittleEndian.Uint16(l))
}

// form is the length of all elements, byteEach or wordEach.
func (l leaf) form() int { return int(binary.LittleEndian.Uint16(l[2:])) }

// widthOf is how many bytes the length of each element takes.
func widthOf(form int) int {
	switch form {
	case byteEach:
		return 1
	case wordEach:
		return 4
	}
	return 0
}

// length returns that of element i.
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

// begin returns where element i begins; behind the last one is the end. It adds up lengths from the nearer end.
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

// beginOf is begin where the number of elements is known. If the leaf is in no cache, its head and the element come
// at the same time: the processor need not know the one to look for the other.
func (l leaf) beginOf(i, n int) int {
	if length := (len(l) - leafHead) / n; l.form() == length {
		return leafHead + i*length
	}
	return l.begin(i)
}

// isFull tells whether a leaf must be divided, where one has so many bytes at most.
func (l leaf) isFull(most int) bool { return l.len() > 1 && (len(l) > most || l.len() > most) }

// takes tells whether there can be an element in the place of k others, which have so many bytes, without any other
// change.
func (l leaf) takes(element []byte, k, bytes, most int) bool {
	form := l.form()
	if form != len(element) && form != wordEach && (form != byteEach || len(element) > 0xff) {
		return false
	}
	return len(l)-bytes+len(element)+(1-k)*widthOf(form) <= most && l.len()-k < most
}

// splice takes out k elements from number i on, the first at an offset, and puts another one there, which it takes;
// see takes. It changes the leaf in place if there is room. The element must not lie in it.
func (l leaf) splice(i, offset, k int, element []byte, put bool) leaf {
	form, n, added := l.form(), l.len(), -k
	width, end := widthOf(form), offset
	for at := i; at < i+k; at++ {
		end += l.length(at)
	}
	if put {
		added++
	}
	shift := added * width // of the elements before
	size := len(l) + shift + len(element) - (end - offset)
	out := l[:max(len(l), min(size, cap(l)))]
	if size > cap(l) {
		out = make(leaf, size, roomFor(size))
		copy(out, l)
	}
	first, later := leafHead+n*width, leafHead+(i+k)*width // the first element; the lengths behind those that go
	if shift < 0 {
		copy(out[later+shift:], out[later:first])
		copy(out[first+shift:], out[first:offset])
	}
	copy(out[offset+shift+len(element):], out[end:len(l)])
	if shift > 0 { // from behind, so that nothing is lost
		copy(out[first+shift:], out[first:offset])
		copy(out[later+shift:], out[later:first])
	}
	binary.LittleEndian.PutUint16(out, uint16(n+added))
	if put {
		out.setLength(form, i, len(element))
		copy(out[offset+shift:], element)
	}
	if cap(out) > roomFor(size+size/16)+128 { // give back what deleted elements took
		return slices.Clone(out[:size])
	}
	return out[:size]
}

// setLength notes the length of element i, if each has its own.
func (l leaf) setLength(form, i, length int) {
	switch form {
	case byteEach:
		l[leafHead+i] = byte(length)
	case wordEach:
		binary.LittleEndian.PutUint32(l[leafHead+4*i:], uint32(length))
	}
}

// piece is neighbours in a leaf.
type piece struct {
	leaf
	from, to int
}

// whole returns all elements of a leaf.
func (l leaf) whole() piece { return piece{l, 0, l.len()} }

// join returns a leaf with the elements of several pieces, which has no room for more.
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

// alone returns a leaf with one element.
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

// divide returns leaves with the elements of one that is full.
func (l leaf) divide(most int) []leaf {
	if !l.isFull(most) {
		return []leaf{l}
	}
	middle := l.middle()
	return append(join(piece{l, 0, middle}).divide(most), join(piece{l, middle, l.len()}).divide(most)...)
}

// middle returns the element, not the first, whose beginning is nearest to the middle.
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

// appendTo adds the elements to others.
func (l leaf) appendTo(dst Elements) Elements {
	for i, offset := 0, l.begin(0); i < l.len(); i++ {
		end := offset + l.length(i)
		dst, offset = AppendElement(dst, l[offset:end]), end
	}
	return dst
}

// bytes returns how many bytes appendTo adds.
func (l leaf) bytes() (sum int) {
	switch form := l.form(); form {
	default:
		return l.len() * ElementSize(form)
	case byteEach:
		sum = len(l) - leafHead // a length takes a byte there, too
		for _, length := range l[leafHead : leafHead+l.len()] {
			sum += int(length >> 7) // and two if it is that long
		}
	case wordEach:
		for i := range l.len() {
			sum += ElementSize(l.length(i))
		}
	}
	return sum
}
