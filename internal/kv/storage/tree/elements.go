package tree

import "encoding/binary"

// Elements is a sequence of elements in the encoding used by records and snapshots: each is prefixed with its length as
// an unsigned varint.
type Elements []byte

// AppendElement appends an element to dst.
func AppendElement(dst Elements, element []byte) Elements {
	return append(binary.AppendUvarint(dst, uint64(len(element))), element...)
}

// ElementSize returns the encoded size of an element of the given length.
func ElementSize(length int) int {
	n := length + 1
	for ; length >= 0x80; length >>= 7 {
		n++
	}
	return n
}

// At returns the element at offset, which must be less than len(e), and the offset of the next element.
func (e Elements) At(offset int) (element []byte, next int) {
	if n := int(e[offset]); n < 0x80 { // fast path for short elements
		from := offset + 1
		return e[from : from+n : from+n], from + n
	}
	n, size := binary.Uvarint(e[offset:])
	from := offset + size
	next = from + int(n)
	return e[from:next:next], next
}

// next returns the offset of the element after the one at offset.
func (e Elements) next(offset int) int {
	if n := int(e[offset]); n < 0x80 { // fast path for short elements
		return offset + 1 + n
	}
	n, size := binary.Uvarint(e[offset:])
	return offset + size + int(n)
}

// Len returns the number of elements.
func (e Elements) Len() int {
	n := 0
	for offset := 0; offset < len(e); n++ {
		offset = e.next(offset)
	}
	return n
}

// Offset returns the offset of element i, or len(e) if i is Len.
func (e Elements) Offset(i int) int {
	offset := 0
	for ; i > 0; i-- {
		offset = e.next(offset)
	}
	return offset
}

// Offsets appends the offset of every element to dst.
func (e Elements) Offsets(dst []int) []int {
	for offset := 0; offset < len(e); {
		dst = append(dst, offset)
		offset = e.next(offset)
	}
	return dst
}

// ValidElements reports whether untrusted bytes are a well-formed sequence of elements.
func ValidElements(b []byte) bool {
	for len(b) > 0 {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > uint64(len(b)-size) || ElementSize(int(n)) != size+int(n) {
			return false
		}
		b = b[size+int(n):]
	}
	return true
}

// Splice replaces the bytes in [from, to) with an element, or deletes them if put is false. It works in place if the
// capacity allows. The element must not alias e.
func (e Elements) Splice(from, to int, element []byte, put bool) Elements {
	size := 0
	if put {
		size = ElementSize(len(element))
	}
	length := len(e) - (to - from) + size
	out := e
	if length > cap(e) {
		out = make(Elements, length, grownCapacity(length))
		copy(out, e[:from])
	} else {
		out = e[:length]
	}
	copy(out[from+size:], e[to:])
	if put {
		copy(out[from+binary.PutUvarint(out[from:], uint64(len(element))):], element)
	}
	return out
}

// grownCapacity returns the capacity to allocate for a sequence that has grown to length: an eighth more, rounded to a
// size class of Go's allocator.
func grownCapacity(length int) int {
	n := length + length/8
	switch {
	case n <= 256:
		return (n + 31) &^ 31
	case n <= 1<<10:
		return (n + 127) &^ 127
	case n <= 32<<10:
		return (n + 255) &^ 255
	}
	return length // mostly a single large element
}
