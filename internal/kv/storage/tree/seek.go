package tree

import (
	"bytes"
	"encoding/binary"
	"math"
)

// span is the range of the key prefixes under a node. high is 0 if the range is unknown.
type span struct{ low, high uint64 }

// fullSpan is the span of the root of a tree sorted by hash.
var fullSpan = span{0, math.MaxUint64}

// interpolate estimates which of n uniformly distributed items in the span has the given prefix.
func (s span) interpolate(prefix uint64, n int) int {
	switch {
	case prefix <= s.low:
		return 0
	case prefix >= s.high:
		return n - 1
	}
	return min(n-1, int(float64(prefix-s.low)/float64(s.high-s.low)*float64(n)))
}

// findLeaf positions p at the start of the leaf that would hold key, and returns the leaf's span and number of
// elements.
func (t *Tree) findLeaf(p *Cursor, key []byte) (s span, count int) {
	if t.Order.By == ByHash {
		s = fullSpan
	}
	id, elements := t.Node, t.Count
	for level := range int(t.Height) {
		n := inner(t.Nodes.Node(id))
		i := n.seek(key, s)
		p.path[level] = pathStep{id, i}
		id, elements, s = n.child(i), n.count(i), n.span(i, s)
	}
	p.enterLeaf(t, id)
	return s, int(elements)
}

// Seek returns a cursor at the first element whose key is at least key, and whether the keys are equal. The cursor may
// be at the end of a leaf; see Cursor.End.
func (t *Tree) Seek(key []byte) (p Cursor, found bool) {
	n := t.guessPosition(&p, key)
	found = n > 0 && t.searchLeaf(&p, key, n)
	return p, found
}

// guessPosition positions p where interpolation puts key, and returns the number of elements in that leaf.
func (t *Tree) guessPosition(p *Cursor, key []byte) (n int) {
	s, n := t.findLeaf(p, key)
	if n > 0 {
		p.index = s.interpolate(prefixOf(key), n)
		p.offset = p.body.offsetWithCount(p.index, n)
	}
	return n
}

// SeekNumber is like Seek in a tree sorted by bytes whose elements start with distinct big-endian numbers of four bytes. It reports
// whether an element has the number. It is meant for long elements, because it scans the leaf.
func (t *Tree) SeekNumber(p *Cursor, number uint32) (found bool) {
	// No separator is longer than a number, so this key leads to the same leaf as the element, and never ties with a prefix.
	var key [8]byte
	binary.BigEndian.PutUint64(key[:], uint64(number)<<32|1)
	for t.findLeaf(p, key[:]); !p.End(); p.Skip() {
		if n := binary.BigEndian.Uint32(p.Element()); n >= number {
			return n == number
		}
	}
	return false
}

// probeRadius is the distance from the interpolated position within which most names are found.
const probeRadius = 8

// SeekName is like Seek for the element with the given name, in a tree sorted by hash. It fills in p because a Cursor
// is expensive to copy.
func (t *Tree) SeekName(p *Cursor, name []byte) (found bool) {
	var buf [128]byte
	key := t.Order.AppendNameKey(buf[:0], name)
	n := t.guessPosition(p, key)
	if n == 0 {
		return false
	}
	// Probe around the interpolated position first. Comparing names is faster than hashing them, and most of an
	// uncached leaf is not read.
	filter := t.Order.filterFor(name)
	right, end := p.index, p.offset
	left, begin := right, end
	for range probeRadius {
		if right < n {
			if filter.mayMatch(p.body, end) && t.matchAt(p, right, end, name) {
				return true
			}
			end += p.body.length(right)
			right++
		}
		if left > 0 {
			left--
			begin -= p.body.length(left)
			if filter.mayMatch(p.body, begin) && t.matchAt(p, left, begin, name) {
				return true
			}
		}
	}
	return t.searchLeaf(p, key, n)
}

// FindName returns the first of the elements that has the given name, and its byte range. Without one, it returns nil and the empty range
// at the end.
func (o Order) FindName(e Elements, name []byte) (element []byte, from, to int) {
	filter := o.filterFor(name)
	for ; from < len(e); from = to {
		element, to = e.At(from)
		if filter.mayMatch(element, 0) && bytes.Equal(o.name(element), name) {
			return element, from, to
		}
	}
	return nil, from, from
}

// matchAt reports whether element i of the leaf has the given name, and if so moves p to it.
func (t *Tree) matchAt(p *Cursor, i, offset int, name []byte) bool {
	if !bytes.Equal(t.Order.name(p.body[offset:offset+p.body.length(i)]), name) {
		return false
	}
	p.index, p.offset = i, offset
	return true
}

// nameFilter rejects most elements with a different name by comparing a single byte. It uses the name's last byte,
// since numbered names differ there.
type nameFilter struct {
	offset   int // offset of that byte in an element
	last     byte
	matchAll bool // the filter does not apply to this name
}

func (o Order) filterFor(name []byte) nameFilter {
	if len(name) == 0 || len(name) >= 0x40 { // a longer field has a two-byte length prefix
		return nameFilter{matchAll: true}
	}
	before := [...]int{Whole: 0, Field: 1, AfterScore: ScoreBytes}[o.Named]
	return nameFilter{offset: before + len(name) - 1, last: name[len(name)-1]}
}

// mayMatch reports whether the element at offset may have the name.
func (f *nameFilter) mayMatch(body []byte, offset int) bool {
	at := offset + f.offset
	return f.matchAll || at < len(body) && body[at] == f.last
}

// searchLeaf positions p at key in its leaf of n elements, using a galloping search that starts at p.
func (t *Tree) searchLeaf(p *Cursor, key []byte, n int) (found bool) {
	low, high := 0, n // the key is not before low
	for i, step := p.index, 1; low < high; step *= 2 {
		p.moveTo(i)
		c := t.Order.compare(p.Element(), key)
		switch {
		case c == 0:
			return true
		case c < 0:
			low = i + 1
			i += step
		default:
			high = i
			i -= step
		}
		if i < low || i >= high {
			i = int(uint(low+high) >> 1)
		}
	}
	p.moveTo(low)
	return false
}
