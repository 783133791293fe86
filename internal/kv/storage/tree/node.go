package tree

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Nodes stores tree nodes by ID. The ID 0 means no node.
type Nodes interface {
	// Node returns a node's body for reading.
	Node(id uint32) []byte
	// Edit returns a node's body for modification, up to its capacity.
	Edit(id uint32) []byte
	// Put sets a node's body, either to a new slice, which Put takes ownership of, or to the result of Edit with a
	// different length.
	Put(id uint32, body []byte)
	// New stores a new leaf or inner node and returns its ID. Free deletes a node.
	New(body []byte, isInner bool) uint32
	Free(id uint32)
}

// The layout of an inner node, little endian:
//
//	+---+------------------------+-----+-----------+-----+-----+
//	| n | child | count | prefix | ... | end | ... | key | ... |
//	+---+------------------------+-----+-----------+-----+-----+
//	  2     4       4       8             4           n-1 of both, only with an Order
//
// The keys of all elements under child i are in [key i, key i+1). The prefix is the first eight bytes of the key,
// zero-padded and read as a big-endian number, and resolves almost every comparison. The first child has no key, nor
// has any child in an unordered tree. Each end is the end offset of a key, relative to the first key.
const (
	innerHeader = 2
	childBytes  = 16
	endBytes    = 4
	// An inner node splits above maxChildren, and tries to merge with a sibling below minChildren.
	maxChildren = 64
	minChildren = maxChildren / 4
	// typicalKeyBytes is the approximate size of a separator key and its end offset, for keys that start with a hash or
	// a score.
	typicalKeyBytes = 7
)

type inner []byte

func (n inner) len() int           { return int(binary.LittleEndian.Uint16(n)) }
func (n inner) child(i int) uint32 { return binary.LittleEndian.Uint32(n[innerHeader+i*childBytes:]) }
func (n inner) count(i int) uint32 { return binary.LittleEndian.Uint32(n[innerHeader+i*childBytes+4:]) }
func (n inner) prefix(i int) uint64 {
	return binary.LittleEndian.Uint64(n[innerHeader+i*childBytes+8:])
}
func (n inner) setCount(i int, c uint32) {
	binary.LittleEndian.PutUint32(n[innerHeader+i*childBytes+4:], c)
}

// key returns the separator key of child i, for i > 0.
func (n inner) key(i int) []byte {
	ends := n[innerHeader+n.len()*childBytes:]
	keys, from := ends[(n.len()-1)*endBytes:], uint32(0)
	if i > 1 {
		from = binary.LittleEndian.Uint32(ends[(i-2)*endBytes:])
	}
	to := binary.LittleEndian.Uint32(ends[(i-1)*endBytes:])
	return keys[from:to:to]
}

// seek returns the last child whose separator is at or before key. s is the node's span.
func (n inner) seek(key []byte, s span) int {
	prefix := prefixOf(key)
	i, last := n.guess(prefix, s), n.len()-1
	for i > last {
		i--
	}
	for i > 0 && n.prefix(i) >= prefix {
		i--
	}
	for i < last && n.prefix(i+1) < prefix {
		i++
	}
	if i < last && n.prefix(i+1) == prefix {
		return n.seekAmongEqual(i, key)
	}
	return i
}

// seekAmongEqual finishes seek by comparing full keys, when the children after i have the same prefix as key.
func (n inner) seekAmongEqual(i int, key []byte) int {
	end, prefix := i+1, n.prefix(i+1)
	for end < n.len() && n.prefix(end) == prefix {
		end++
	}
	for i+1 < end {
		if middle := int(uint(i+end) >> 1); bytes.Compare(n.key(middle), key) > 0 {
			end = middle
		} else {
			i = middle
		}
	}
	return i
}

// guess estimates the result of seek by interpolation. Hashes are uniformly distributed, and scores often nearly so.
// The estimate is then off by a few children at most, and only that part of an uncached node is read.
func (n inner) guess(prefix uint64, s span) int {
	if s.high > 0 {
		// Estimate the number of children from the node's size, to avoid a cache miss on the header.
		return s.interpolate(prefix, min(maxChildren, (len(n)-innerHeader+typicalKeyBytes)/(childBytes+typicalKeyBytes)))
	}
	last := n.len() - 1
	if last < 2 {
		return 0
	}
	return 1 + span{n.prefix(1), n.prefix(last)}.interpolate(prefix, last)
}

// span returns the span of child i, given the node's span s.
func (n inner) span(i int, s span) span {
	isKnown := s.high > 0 || i > 0 && i+1 < n.len()
	if i > 0 {
		s.low = n.prefix(i)
	}
	if i+1 < n.len() {
		s.high = n.prefix(i + 1)
	}
	if !isKnown {
		return span{}
	}
	return s
}

// countBefore returns the number of elements before child i, given the node's total. It counts from the nearer end.
func (n inner) countBefore(i int, all uint32) (sum uint32) {
	last := n.len()
	if i <= last/2 {
		for j := range i {
			sum += n.count(j)
		}
		return sum
	}
	for j := i; j < last; j++ {
		all -= n.count(j)
	}
	return all
}

// childAtRank returns the child that holds the element with the given rank, and the element's rank within that child.
// all is the node's total; a rank equal to it maps to the last child. It counts from the nearer end.
func (n inner) childAtRank(rank, all uint32) (i int, rest uint32) {
	last := n.len() - 1
	if rank < all/2 {
		for ; i < last && rank >= n.count(i); i++ {
			rank -= n.count(i)
		}
		return i, rank
	}
	for i = last; i > 0; i-- {
		if all -= n.count(i); rank >= all {
			return i, rank - all
		}
	}
	return 0, rank
}

func prefixOf(key []byte) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

// insert inserts a child at index i. The tree must be unordered.
func (n inner) insert(i int, c child) inner {
	at := innerHeader + i*childBytes
	n = slices.Insert(n, at, make([]byte, childBytes)...)
	binary.LittleEndian.PutUint16(n, uint16(n.len()+1))
	binary.LittleEndian.PutUint32(n[at:], c.id)
	n.setCount(i, c.count)
	return n
}

// remove removes child i. The tree must be unordered.
func (n inner) remove(i int) inner {
	at := innerHeader + i*childBytes
	binary.LittleEndian.PutUint16(n, uint16(n.len()-1))
	return slices.Delete(n, at, at+childBytes)
}

// decodedInner is an inner node decoded for modifying its children.
type decodedInner struct {
	children []child
	keyed    bool
}

type child struct {
	id, count uint32
	key       []byte // separator; unused for the first child
}

func (n inner) decode(keyed bool) decodedInner {
	b := decodedInner{children: make([]child, n.len(), maxChildren+1), keyed: keyed}
	for i := range b.children {
		c := &b.children[i]
		c.id, c.count = n.child(i), n.count(i)
		if i > 0 && keyed {
			c.key = n.key(i)
		}
	}
	return b
}

func (d decodedInner) encode() []byte {
	size := innerHeader + len(d.children)*childBytes
	for i, c := range d.children {
		if i > 0 && d.keyed {
			size += endBytes + len(c.key)
		}
	}
	out := make([]byte, innerHeader, size)
	binary.LittleEndian.PutUint16(out, uint16(len(d.children)))
	for i, c := range d.children {
		prefix := uint64(0)
		if i > 0 && d.keyed {
			prefix = prefixOf(c.key)
		}
		out = binary.LittleEndian.AppendUint32(out, c.id)
		out = binary.LittleEndian.AppendUint32(out, c.count)
		out = binary.LittleEndian.AppendUint64(out, prefix)
	}
	if !d.keyed {
		return out
	}
	end := 0
	for _, c := range d.children[1:] {
		end += len(c.key)
		out = binary.LittleEndian.AppendUint32(out, uint32(end))
	}
	for _, c := range d.children[1:] {
		out = append(out, c.key...)
	}
	return out
}

func (d decodedInner) sum() (n uint32) {
	for _, c := range d.children {
		n += c.count
	}
	return n
}

// NumChildren returns the number of children of an inner node.
func NumChildren(body []byte) int { return inner(body).len() }

// Child returns child i of an inner node.
func Child(body []byte, i int) uint32 { return inner(body).child(i) }

// Children returns the children of an inner node.
func Children(body []byte) []uint32 {
	n := inner(body)
	out := make([]uint32, n.len())
	for i := range out {
		out[i] = n.child(i)
	}
	return out
}
