package tree

import (
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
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
	leafHeader  = 4
	byteLengths = 1<<16 - 1
	wordLengths = 1<<16 - 2
)

func (l leaf) len() int {
	if len(l) == 0 {
		return 0 // the tree is empty
	}
	return int(binary.LittleEndian.Uint16(l))
}

// lengthFormat returns the common length of all elements, or byteLengths or wordLengths.
func (l leaf) lengthFormat() int { return int(binary.LittleEndian.Uint16(l[2:])) }

// lengthWidth returns the size of one entry of the length array, or 0 if there is no array.
func lengthWidth(format int) int {
	switch format {
	case byteLengths:
		return 1
	case wordLengths:
		return 4
	}
	return 0
}

// length returns the length of element i.
func (l leaf) length(i int) int {
	format := l.lengthFormat()
	if format < wordLengths {
		return format
	}
	return l.listedLength(format, i)
}

func (l leaf) listedLength(format, i int) int {
	if format == byteLengths {
		return int(l[leafHeader+i])
	}
	return int(binary.LittleEndian.Uint32(l[leafHeader+4*i:]))
}

// offsetOf returns the offset of element i, or the end of the leaf if i is the number of elements. It sums lengths from
// the nearer end.
func (l leaf) offsetOf(i int) int {
	format := l.lengthFormat()
	if format < wordLengths {
		return leafHeader + i*format
	}
	n := l.len()
	if i > n/2 {
		return len(l) - l.sizeOf(i, n)
	}
	return leafHeader + n*lengthWidth(format) + l.sizeOf(0, i)
}

// sizeOf returns the total length of the elements [from, to).
func (l leaf) sizeOf(from, to int) (sum int) {
	format := l.lengthFormat()
	switch format {
	case byteLengths:
		return sumOfBytes(l[leafHeader+from : leafHeader+to])
	case wordLengths:
		for i := from; i < to; i++ {
			sum += l.listedLength(format, i)
		}
		return sum
	}
	return (to - from) * format
}

// sumOfBytes adds eight bytes at a time, because a leaf can have several hundred lengths.
func sumOfBytes(b []byte) (sum int) {
	const evenBytes, eachPair = 0x00ff00ff00ff00ff, 0x0001000100010001
	for ; len(b) >= 8; b = b[8:] {
		word := binary.LittleEndian.Uint64(b)
		pairs := word&evenBytes + word>>8&evenBytes
		sum += int(pairs * eachPair >> 48)
	}
	for _, n := range b {
		sum += int(n)
	}
	return sum
}

// offsetWithCount is offsetOf for a caller that knows the number of elements, n. The offset then does not depend on the
// header, so the CPU can overlap the cache misses for the header and the element.
func (l leaf) offsetWithCount(i, n int) int {
	if length := (len(l) - leafHeader) / n; l.lengthFormat() == length {
		return leafHeader + i*length
	}
	return l.offsetOf(i)
}

// isFull reports whether a leaf exceeds the size limit and must be split.
func (l leaf) isFull(limit int) bool { return l.len() > 1 && (len(l) > limit || l.len() > limit) }

// fits reports whether an element can replace k elements of the given total size without splitting the leaf or changing
// its length format.
func (l leaf) fits(element []byte, k, bytes, limit int) bool {
	format := l.lengthFormat()
	if format != len(element) && format != wordLengths && (format != byteLengths || len(element) > 0xff) {
		return false
	}
	return len(l)-bytes+len(element)+(1-k)*lengthWidth(format) <= limit && l.len()-k < limit
}

// splice removes k elements starting with element i, which is at offset, and inserts an element there if put is set.
// The element must fit (see fits) and must not alias the leaf. splice works in place if the capacity allows.
func (l leaf) splice(i, offset, k int, element []byte, put bool) leaf {
	format, n, added := l.lengthFormat(), l.len(), -k
	width, end := lengthWidth(format), offset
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
		out = make(leaf, size, grownCapacity(size))
		copy(out, l)
	}
	first, later := leafHeader+n*width, leafHeader+(i+k)*width // offsets of the first element and of the lengths after the removed ones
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
		out.setLength(format, i, len(element))
		copy(out[offset+shift:], element)
	}
	if cap(out) > grownCapacity(size+size/16)+128 { // release the space of deleted elements
		return slices.Clone(out[:size])
	}
	return out[:size]
}

// setLength sets the length of element i, if the leaf has a length array.
func (l leaf) setLength(format, i, length int) {
	switch format {
	case byteLengths:
		l[leafHeader+i] = byte(length)
	case wordLengths:
		binary.LittleEndian.PutUint32(l[leafHeader+4*i:], uint32(length))
	}
}

// leafRange is the elements [from, to) of a leaf.
type leafRange struct {
	leaf
	from, to int
}

// all returns the range of all elements of a leaf.
func (l leaf) all() leafRange { return leafRange{l, 0, l.len()} }

// buildLeaf concatenates ranges into a new leaf without spare capacity.
func buildLeaf(pieces ...leafRange) leaf {
	n, bytes, longest, shortest := 0, 0, 0, wordLengths
	for _, p := range pieces {
		for i := p.from; i < p.to; i++ {
			length := p.length(i)
			n, bytes, longest, shortest = n+1, bytes+length, max(longest, length), min(shortest, length)
		}
	}
	format := wordLengths
	switch {
	case longest == shortest && longest < wordLengths:
		format = longest
	case longest <= 0xff:
		format = byteLengths
	}
	size := leafHeader + n*lengthWidth(format) + bytes
	heapguard.Before(size)
	out := slices.Grow(leaf(nil), size)[:size]
	binary.LittleEndian.PutUint16(out, uint16(n))
	binary.LittleEndian.PutUint16(out[2:], uint16(format))
	at, offset := 0, size-bytes
	for _, p := range pieces {
		if p.from == p.to {
			continue
		}
		for i := p.from; i < p.to && format >= wordLengths; i++ {
			out.setLength(format, at, p.length(i))
			at++
		}
		offset += copy(out[offset:], p.leaf[p.offsetOf(p.from):p.offsetOf(p.to)])
	}
	return out
}

// singleElementLeaf returns a leaf with one element.
func singleElementLeaf(element []byte) leaf {
	format := min(len(element), wordLengths)
	size := leafHeader + lengthWidth(format) + len(element)
	heapguard.Before(size)
	out := slices.Grow(leaf(nil), size)[:size]
	binary.LittleEndian.PutUint16(out, 1)
	binary.LittleEndian.PutUint16(out[2:], uint16(format))
	out.setLength(format, 0, len(element))
	copy(out[size-len(element):], element)
	return out
}

// split splits a leaf recursively until no part is full.
func (l leaf) split(limit int) []leaf {
	if !l.isFull(limit) {
		return []leaf{l}
	}
	middle := l.middle()
	return append(buildLeaf(leafRange{l, 0, middle}).split(limit), buildLeaf(leafRange{l, middle, l.len()}).split(limit)...)
}

// middle returns the index, greater than 0, of the element that starts closest to the middle of the leaf.
func (l leaf) middle() int {
	n := l.len()
	if l.lengthFormat() < wordLengths {
		return n / 2
	}
	first, best, nearest := l.offsetOf(0), 0, len(l)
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
	for i, offset := 0, l.offsetOf(0); i < l.len(); i++ {
		end := offset + l.length(i)
		dst, offset = AppendElement(dst, l[offset:end]), end
	}
	return dst
}

// encodedSize returns the number of bytes that appendTo appends.
func (l leaf) encodedSize() (sum int) {
	switch format := l.lengthFormat(); format {
	default:
		return l.len() * ElementSize(format)
	case byteLengths:
		sum = len(l) - leafHeader // each varint length takes one byte, as in the leaf
		for _, length := range l[leafHeader : leafHeader+l.len()] {
			sum += int(length >> 7) // or two bytes from 128 on
		}
	case wordLengths:
		for i := range l.len() {
			sum += ElementSize(l.length(i))
		}
	}
	return sum
}
