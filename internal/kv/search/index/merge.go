package index

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

const (
	// Segments are merged when 1<<tierBits of them have about the same number of documents, so each document is merged a few times.
	tierBits = 3
	// A merge needs memory for its result. That may have 1/mergeShare of the size of the index, within these bounds.
	mergeShare                   = 16
	minMergeBytes, maxMergeBytes = 8 << 20, 512 << 20
	// A segment is rewritten when more than 1/garbageShare of its documents have been deleted.
	garbageShare = 4
)

// chooseMerge returns the segments that should become one, or nil.
func chooseMerge(members []*member) []*member {
	total := 0
	for _, m := range members {
		total += m.liveBytes()
	}
	limit := min(max(total/mergeShare, minMergeBytes), maxMergeBytes)
	var tiers [32/tierBits + 1]struct{ count, bytes int }
	tierOf := func(m *member) int { return bits.Len(uint(m.live)) / tierBits }
	for i, m := range members {
		if (int(m.keys.len)-m.live)*garbageShare > int(m.keys.len) {
			return []*member{m}
		}
		if m.liveBytes() > limit/2 {
			continue
		}
		t := &tiers[tierOf(m)]
		if t.count, t.bytes = t.count+1, t.bytes+m.liveBytes(); t.count == 1<<tierBits || t.bytes > limit {
			return slices.DeleteFunc(slices.Clone(members[:i+1]), func(other *member) bool {
				return tierOf(other) != tierOf(m) || other.liveBytes() > limit/2
			})
		}
	}
	return nil
}

// merge makes one segment of the live documents of others.
type merge struct {
	inputs  []member
	docs    [][]uint32 // for each document of each input, its new number or dropped
	sources []source   // for each new document
}

type source struct{ input, doc uint32 }

// run needs no lock.
func (g *merge) run(d *schema.Definition) *segment {
	keys := g.mergeKeys()
	fingerprints := make([]uint64, len(g.sources))
	for doc, from := range g.sources {
		fingerprints[doc] = g.inputs[from.input].fingerprints[from.doc]
	}
	columns := make([]*column, columnCount(d))
	for n := range columns {
		columns[n] = g.mergeColumn(n, kindOfColumn(d, n))
	}
	return newSegment(keys, fingerprints, columns)
}

func (g *merge) mergeKeys() dictionary {
	var dictionaries []*dictionary
	for _, in := range g.inputs {
		docs := make([]uint32, in.keys.len)
		for doc := range roaring.Values(in.deleted) {
			docs[doc] = dropped
		}
		dictionaries, g.docs = append(dictionaries, &in.keys), append(g.docs, docs)
	}
	keys := mergeDictionaries(dictionaries, g.docs, CompareKeys) // a key is live in only one segment
	g.sources = make([]source, keys.len)
	for input, docs := range g.docs {
		for doc, merged := range docs {
			if merged != dropped {
				g.sources[merged] = source{uint32(input), uint32(doc)}
			}
		}
	}
	return keys
}

func (g *merge) mergeColumn(n int, kind columnKind) *column {
	dictionaries, numbers, count := make([]*dictionary, len(g.inputs)), make([][]uint32, len(g.inputs)), 0
	for i, in := range g.inputs {
		c := in.columns[n]
		dictionaries[i], numbers[i], count = &c.terms, unusedTerms(c, g.docs[i]), count+c.valueCount
	}
	if count == 0 {
		return emptyColumn
	}
	terms := mergeDictionaries(dictionaries, numbers, bytes.Compare)
	starts, values := make([]uint32, 1, len(g.sources)+1), make([]uint32, 0, count)
	for _, from := range g.sources {
		c, renumbered := g.inputs[from.input].columns[n], numbers[from.input]
		for own := c.valuesOf(from.doc); own.first < own.end; own.first++ {
			values = append(values, renumbered[c.values.at(own.first)])
		}
		starts = append(starts, uint32(len(values)))
	}
	return newColumn(terms, starts, values, kind)
}

// unusedTerms returns an element for each term of a column, which is dropped if all its documents are.
func unusedTerms(c *column, docs []uint32) []uint32 {
	numbers := slices.Repeat([]uint32{dropped}, int(c.terms.len))
	unused := len(numbers)
	for doc := 0; doc < len(docs) && unused > 0; doc++ {
		if docs[doc] == dropped {
			continue
		}
		for own := c.valuesOf(uint32(doc)); own.first < own.end; own.first++ {
			term := c.values.at(own.first)
			if numbers[term] == dropped {
				numbers[term] = 0
				unused--
			}
		}
	}
	return numbers
}

// catchUp repeats in the result the deletions that its inputs have had during the merge. current has their present state.
func (g *merge) catchUp(result *member, current []*member) {
	for i, m := range current {
		for doc := range roaring.Values(roaring.AndNot(m.deleted, g.inputs[i].deleted)) {
			result.delete(g.docs[i][doc])
		}
	}
}
