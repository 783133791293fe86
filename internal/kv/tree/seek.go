package tree

import (
	"bytes"
	"math"
)

// span is the range of the key prefixes under a node. high is 0 if the range is unknown.
type span struct{ low, high uint64 }

// fullSpan is the span of the root of a tree sorted by hash.
var everything = span{0, math.MaxUint64}

// interpolate estimates which of n uniformly distributed items in the span has the given prefix.
func (s span) place(prefix uint64, n int) int {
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
func (t *Tree) leaf(p *Place, key []byte) (s span, count int) {
	if t.Order.By == ByHash {
		s = everything
	}
	id, elements := t.Node, t.Count
	for level := range int(t.Height) {
		n := inner(t.Nodes.Node(id))
		i := n.seek(key, s)
		p.steps[level] = step{id, i}
		id, elements, s = n.child(i), n.count(i), n.span(i, s)
	}
	p.enter(t, id)
	return s, int(elements)
}

// Seek returns a cursor at the first element whose key is at least key, and whether the keys are equal. The cursor may
// be at the end of a leaf; see Cursor.End.
func (t *Tree) Seek(key []byte) (p Place, found bool) {
	s, n := t.leaf(&p, key)
	return p, t.seekAmong(&p, key, s.place(prefixOf(key), n), n)
}

// probeRadius is the distance from the interpolated position within which most names are found.
const nearby = 8

// SeekName is like Seek for the element with the given name, in a tree sorted by hash. It fills in p because a Cursor
// is expensive to copy.
func (t *Tree) SeekName(p *Place, name []byte) (found bool) {
	var room [128]byte
	key := t.Order.AppendNameKey(room[:0], name)
	s, n := t.leaf(p, key)
	if n == 0 {
		return false
	}
	// Probe around the interpolated position first. Comparing names is faster than hashing them, and most of an
	// uncached leaf is not read.
	likely := t.Order.likely(name)
	likeliest := s.place(prefixOf(key), n)
	behind, end := likeliest, p.body.beginOf(likeliest, n)
	before, begin := behind, end
	for range nearby {
		if behind < n {
			if likely.in(p.body, end) && t.isAt(p, behind, end, name) {
				return true
			}
			end += p.body.length(behind)
			behind++
		}
		if before > 0 {
			before--
			begin -= p.body.length(before)
			if likely.in(p.body, begin) && t.isAt(p, before, begin, name) {
				return true
			}
		}
	}
	return t.seekAmong(p, key, likeliest, n)
}

// matchAt reports whether element i of the leaf has the given name, and if so moves p to it.
func (t *Tree) isAt(p *Place, i, offset int, name []byte) bool {
	if !bytes.Equal(t.Order.name(p.body[offset:offset+p.body.length(i)]), name) {
		return false
	}
	p.index, p.offset = i, offset
	return true
}

// nameFilter rejects most elements with a different name by comparing a single byte. It uses the name's last byte,
// since numbered names differ there.
type likely struct {
	place int // offset of that byte in an element
	last  byte
	any   bool // the filter does not apply to this name
}

func (o Order) likely(name []byte) likely {
	if len(name) == 0 || len(name) >= 0x40 { // a longer field has a two-byte length prefix
		return likely{any: true}
	}
	before := [...]int{Whole: 0, Field: 1, AfterScore: ScoreBytes}[o.Named]
	return likely{place: before + len(name) - 1, last: name[len(name)-1]}
}

// mayMatch reports whether the element at offset may have the name.
func (l *likely) in(body leaf, offset int) bool {
	at := offset + l.place
	return l.any || at < len(body) && body[at] == l.last
}

// searchLeaf positions p at key in its leaf of n elements, using a galloping search that starts at element i.
func (t *Tree) seekAmong(p *Place, key []byte, i, n int) (found bool) {
	low, high := 0, n // the key is not before low
	for step := 1; low < high; step *= 2 {
		p.index, p.offset = i, p.body.beginOf(i, n)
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
	if p.body != nil {
		p.index, p.offset = low, p.body.begin(low)
	}
	return false
}
