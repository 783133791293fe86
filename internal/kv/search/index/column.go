package index

import (
	"hash/crc32"
	"math"
	"slices"
	"unsafe"

	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// column holds one field of a segment's documents. It is immutable. The zero value has no terms, for any number of documents.
type column struct {
	terms dictionary
	// values has the terms of all documents, and valueStarts the place of each document's first.
	values, valueStarts ints
	valueCount          int
	isMultiValued       bool
	// postings has the documents of all terms, and postingStarts the place of each term's first.
	postings, postingStarts ints

	// The other fields are set only for text.
	frequencies []uint8  // for each posting, how often the document has the term, up to 255
	stems       []uint64 // sorted; for each term that differs from its stem, the stem's checksum and the term's number
}

var emptyColumn = &column{}

// columnKind tells which parts of a column queries need.
type columnKind int

const (
	forwardColumn  columnKind = iota // only the terms of each document
	invertedColumn                   // postings too
	textColumn                       // frequencies and stems too
)

// newColumn returns the column in which document d has the terms values[starts[d]:starts[d+1]].
func newColumn(terms dictionary, starts, values []uint32, kind columnKind) *column {
	if len(values) == 0 {
		return emptyColumn
	}
	c := &column{terms: terms, values: packInts(values), valueStarts: packInts(starts), valueCount: len(values)}
	if kind != forwardColumn {
		c.invert(starts, values, kind == textColumn)
	}
	if kind == textColumn {
		c.indexStems()
	}
	return c
}

// invert derives the postings from the values, by a counting sort.
func (c *column) invert(starts, values []uint32, countsRepeats bool) {
	ends, lastDoc := make([]uint32, c.terms.len+1), make([]uint32, c.terms.len) // lastDoc counts from 1
	for doc := range uint32(len(starts) - 1) {
		own := values[starts[doc]:starts[doc+1]]
		c.isMultiValued = c.isMultiValued || len(own) > 1
		for _, term := range own {
			if lastDoc[term] != doc+1 {
				lastDoc[term] = doc + 1
				ends[term+1]++
			}
		}
	}
	for term := range c.terms.len {
		ends[term+1] += ends[term]
	}
	c.postingStarts = packInts(ends)

	postings := make([]uint32, ends[c.terms.len])
	if countsRepeats {
		c.frequencies = make([]uint8, len(postings))
	}
	clear(lastDoc)
	for doc := range uint32(len(starts) - 1) {
		for _, term := range values[starts[doc]:starts[doc+1]] {
			if lastDoc[term] != doc+1 {
				lastDoc[term], postings[ends[term]] = doc+1, doc
				ends[term]++
			}
			if last := ends[term] - 1; countsRepeats && c.frequencies[last] < math.MaxUint8 {
				c.frequencies[last]++
			}
		}
	}
	c.postings = packInts(postings)
}

func stemKey(stem string) uint64 { return uint64(crc32.ChecksumIEEE([]byte(stem))) << 32 }

func (c *column) indexStems() {
	for n := range c.terms.len {
		word := string(c.terms.at(n))
		if stem := text.Stem(word); stem != word {
			c.stems = append(c.stems, stemKey(stem)|uint64(n))
		}
	}
	slices.Sort(c.stems)
}

// withStem returns the stem itself, and the terms that have it.
func (c *column) withStem(stem string) []span {
	found, key := []span{c.terms.find([]byte(stem))}, stemKey(stem)
	for i, _ := slices.BinarySearch(c.stems, key); i < len(c.stems) && c.stems[i]>>32 == key>>32; i++ {
		if n := uint32(c.stems[i]); text.Stem(string(c.terms.at(n))) == stem {
			found = append(found, only(n))
		}
	}
	return found
}

// valuesOf returns the places of a document's terms in values.
func (c *column) valuesOf(doc uint32) span { return c.valueStarts.between(only(doc)) }

// postingsOf returns the places of the documents of some terms in postings.
func (c *column) postingsOf(terms span) span { return c.postingStarts.between(terms) }

// first returns the number of a document's first term, or false if it has none.
func (c *column) first(doc uint32) (term uint32, ok bool) {
	own := c.valuesOf(doc)
	if own.len() == 0 {
		return 0, false
	}
	return c.values.at(own.first), true
}

// has reports whether a document has any of the terms.
func (c *column) has(doc uint32, terms spans) bool {
	for own := c.valuesOf(doc); own.first < own.end; own.first++ {
		if terms.contains(c.values.at(own.first)) {
			return true
		}
	}
	return false
}

func (c *column) size() int {
	if c == emptyColumn {
		return 0
	}
	return int(unsafe.Sizeof(*c)) + c.terms.size() + len(c.values.data) + len(c.valueStarts.data) + len(c.postings.data) +
		len(c.postingStarts.data) + len(c.frequencies) + 8*cap(c.stems)
}
