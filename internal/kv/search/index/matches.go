package index

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Matches is the documents of a view that match a query, before it selects the nearest.
type Matches struct {
	view  *View
	query *query.Query
	parts []*matchedPart
}

type matchedPart struct {
	matcher
	root   filter
	docs   *roaring.Bitmap
	scores []float64 // in the order of docs; nil until Score
}

// Match evaluates a query.
func (v *View) Match(q *query.Query) (*Matches, error) {
	ms := v.prepare(q)
	for _, p := range ms.parts {
		if p.root.estimate() > 0 && p.goesOn() {
			p.docs = p.part.visible(p.root.apply(p.part.all))
		}
		if p.err != nil {
			return nil, p.err
		}
	}
	return ms, nil
}

// prepare returns matches that have filters, but no documents yet.
func (v *View) prepare(q *query.Query) *Matches {
	ms, parts := &Matches{view: v, query: q}, make([]matchedPart, len(v.parts))
	for i, own := range v.parts {
		p := &parts[i]
		p.matcher, p.docs = matcher{view: v, part: own, words: make([]*wordFilter, len(q.Words))}, noDocs
		p.root, ms.parts = p.prepare(q.Root), append(ms.parts, p)
	}
	return ms
}

// Count returns the number of matches.
func (ms *Matches) Count() (n int) {
	for _, p := range ms.parts {
		n += int(p.docs.GetCardinality())
	}
	return n
}

// Hit is a matching document.
type Hit struct {
	// Key is the stored name. It is immutable, but keeps a whole segment in memory.
	Key []byte
	// Score is set after Matches.Score, and Distance by Matches.Nearest.
	Score, Distance float64
	// Others is set by Matches.Tally. It is the number of further matches that the hit stands for.
	Others uint32

	doc     uint32
	segment *segment
}

// hit returns a document, which is the i-th of the part's matches.
func (p *matchedPart) hit(doc uint32, i int) Hit {
	h := Hit{Key: p.part.keys.at(doc), segment: p.part.segment, doc: doc}
	if p.scores != nil {
		h.Score = p.scores[i]
	}
	return h
}

// SortValue returns the first value of a field for which HasSortValue is true, as AppendNumber or AppendSortText encodes it. It returns
// false if the document has none.
func (h Hit) SortValue(f *schema.Field) ([]byte, bool) {
	c := h.segment.columns[sortColumn(f)]
	term, ok := c.first(h.doc)
	if !ok {
		return nil, false
	}
	return c.terms.at(term), true
}

// IsOpaque reports whether only the store has the whole value of a field that is numeric or for which HasSpelling is true. Otherwise
// SortValue or AppendTags returns it.
func (h Hit) IsOpaque(f *schema.Field) bool {
	c := h.segment.columns[shapeColumn(f)]
	term, ok := c.first(h.doc)
	return ok && c.terms.at(term)[0] == markOpaque
}

// each calls visit with every match and its place among them, until that returns false.
func (p *matchedPart) each(visit func(doc uint32, i int) bool) {
	i := -1
	p.docs.Iterate(func(doc uint32) bool {
		i++
		return visit(doc, i)
	})
}

// All iterates over the matches, in no particular order.
func (ms *Matches) All() iter.Seq[Hit] { return ms.FirstByKey(math.MaxInt) }

// FirstByKey iterates over some matches, in no particular order. The n with the least keys are among them.
func (ms *Matches) FirstByKey(n int) iter.Seq[Hit] {
	return func(yield func(Hit) bool) {
		for _, p := range ms.parts {
			wantsMore := true
			p.each(func(doc uint32, i int) bool {
				if i < n {
					wantsMore = yield(p.hit(doc, i))
				}
				return wantsMore && i < n
			})
			if !wantsMore {
				return
			}
		}
	}
}

// FirstByScore is like FirstByKey, for the order of descending scores and then keys.
func (ms *Matches) FirstByScore(n int) iter.Seq[Hit] {
	return ms.first(n, func(p *matchedPart, _ uint32, i int) uint64 {
		var buf [numberBytes]byte
		return ^binary.BigEndian.Uint64(AppendNumber(buf[:0], p.scores[i]))
	})
}

// FirstByField is like FirstByKey, for the order of Hit.SortValue and then keys. Documents without a value come last.
func (ms *Matches) FirstByField(n int, f *schema.Field, descending bool) iter.Seq[Hit] {
	return ms.first(n, func(p *matchedPart, doc uint32, _ int) uint64 {
		switch term, ok := p.part.columns[sortColumn(f)].first(doc); {
		case !ok:
			return math.MaxUint64
		case descending:
			return uint64(^term)
		default:
			return uint64(term)
		}
	})
}

// first iterates over the n matches of each part that have the least ranks.
func (ms *Matches) first(n int, rank func(p *matchedPart, doc uint32, i int) uint64) iter.Seq[Hit] {
	type ranked struct {
		rank   uint64
		doc, i uint32
	}
	return func(yield func(Hit) bool) {
		best := Least[ranked]{N: n, Compare: func(a, b ranked) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.doc, b.doc)) }}
		for _, p := range ms.parts {
			p.each(func(doc uint32, i int) bool {
				r := ranked{rank(p, doc, i), doc, uint32(i)}
				if last, isFull := best.Last(); !isFull || r.rank < last.rank {
					best.Add(r)
				}
				return true
			})
			for _, r := range best.Take() {
				if !yield(p.hit(r.doc, int(r.i))) {
					return
				}
			}
		}
	}
}
