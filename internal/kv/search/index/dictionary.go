package index

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sort"
)

// dictionary is an immutable, sorted list of distinct terms.
type dictionary struct {
	data    []byte
	offsets ints
	len     uint32
}

func (d *dictionary) at(n uint32) []byte {
	s := d.offsets.between(only(n))
	return d.data[s.first:s.end:s.end]
}

func (d *dictionary) size() int { return len(d.data) + len(d.offsets.data) }

// search returns the number of the first term for which isReached is true. It must be true for all later terms.
func (d *dictionary) search(isReached func(term []byte) bool) uint32 {
	return uint32(sort.Search(int(d.len), func(n int) bool { return isReached(d.at(uint32(n))) }))
}

func (d *dictionary) firstFrom(least []byte) uint32 {
	return d.search(func(term []byte) bool { return bytes.Compare(term, least) >= 0 })
}

// find returns the span of one term, which is empty if the dictionary lacks it.
func (d *dictionary) find(term []byte) span {
	if n := d.firstFrom(term); n < d.len && bytes.Equal(d.at(n), term) {
		return only(n)
	}
	return span{}
}

// from returns the terms from least on whose first bytes, as many as most has, are not above most.
func (d *dictionary) from(least, most []byte) span {
	first := d.firstFrom(least)
	return span{first, max(first, d.search(func(term []byte) bool { return bytes.Compare(term[:min(len(term), len(most))], most) > 0 }))}
}

// where returns the terms within a span that pass a test.
func (d *dictionary) where(within span, passes func(term []byte) bool) (found spans) {
	for n := within.first; n < within.end; n++ {
		if passes(d.at(n)) {
			found = found.with(only(n))
		}
	}
	return found
}

// termList collects terms for a dictionary.
type termList struct {
	data    []byte
	offsets []uint32
}

func newTermList(terms, size int) termList {
	return termList{data: make([]byte, 0, size), offsets: make([]uint32, 1, terms+1)}
}

func (l *termList) len() uint32 { return uint32(len(l.offsets) - 1) }

func (l *termList) at(n uint32) []byte { return l.data[l.offsets[n]:l.offsets[n+1]] }

func (l *termList) add(term []byte) {
	l.data = append(l.data, term...)
	l.offsets = append(l.offsets, uint32(len(l.data)))
}

// dictionary requires that the terms were distinct and in order.
func (l *termList) dictionary() dictionary {
	data := l.data
	if cap(data) > len(data)+len(data)/16 {
		data = bytes.Clone(data)
	}
	return dictionary{data: data, offsets: packInts(l.offsets), len: l.len()}
}

// sortedBy returns the dictionary of distinct terms that are in any order, and the new number of each. sortKeys has an element for each
// term, and may be l itself.
func (l *termList) sortedBy(sortKeys *termList) (dictionary, []uint32) {
	type item struct {
		head uint64 // decides most comparisons
		n    uint32
	}
	shared := sortKeys.sharedPrefix()
	items := make([]item, l.len())
	for n := range l.len() {
		var head [8]byte
		copy(head[:], sortKeys.at(n)[shared:])
		items[n] = item{binary.BigEndian.Uint64(head[:]), n}
	}
	slices.SortFunc(items, func(a, b item) int {
		if a.head != b.head {
			return cmp.Compare(a.head, b.head)
		}
		return bytes.Compare(sortKeys.at(a.n), sortKeys.at(b.n))
	})
	ordered, numbers := newTermList(len(items), len(l.data)), make([]uint32, len(items))
	for i, it := range items {
		ordered.add(l.at(it.n))
		numbers[it.n] = uint32(i)
	}
	return ordered.dictionary(), numbers
}

// sharedPrefix returns the number of bytes with which all terms start.
func (l *termList) sharedPrefix() int {
	if l.len() == 0 {
		return 0
	}
	prefix := l.at(0)
	for n := range l.len() {
		for !bytes.HasPrefix(l.at(n), prefix) {
			prefix = prefix[:min(len(prefix)-1, len(l.at(n)))]
		}
	}
	return len(prefix)
}

// dropped is the new number of a term or a document that a merge leaves out.
const dropped = math.MaxUint32

// mergeDictionaries returns the union of dictionaries. numbers has an element for each of their terms. It leaves out the terms for which
// that is dropped, and sets it to the new number for the others. compare is the order of the inputs.
func mergeDictionaries(inputs []*dictionary, numbers [][]uint32, compare func(a, b []byte) int) dictionary {
	type cursor struct {
		term     []byte
		input, n uint32
	}
	var queue []cursor // in descending order. Inputs are few, so a heap would be no faster
	enqueue := func(input, n uint32) {
		for n < inputs[input].len && numbers[input][n] == dropped {
			n++
		}
		if n == inputs[input].len {
			return
		}
		c, i := cursor{inputs[input].at(n), input, n}, len(queue)
		for queue = append(queue, c); i > 0 && compare(queue[i-1].term, c.term) < 0; i-- {
			queue[i] = queue[i-1]
		}
		queue[i] = c
	}
	terms, size := 0, 0
	for i, d := range inputs {
		terms, size = terms+int(d.len), size+len(d.data)
		enqueue(uint32(i), 0)
	}
	merged := newTermList(terms, size)
	for len(queue) > 0 {
		least := queue[len(queue)-1]
		if merged.len() == 0 || !bytes.Equal(merged.at(merged.len()-1), least.term) {
			merged.add(least.term)
		}
		numbers[least.input][least.n], queue = merged.len()-1, queue[:len(queue)-1]
		enqueue(least.input, least.n+1)
	}
	return merged.dictionary()
}
