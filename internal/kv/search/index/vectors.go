package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/record"
)

// The terms of a vector field are codes, which bound the distance of their vectors. A search scans the codes, and reads a vector from the
// store only if its bounds leave the result open. So it is exact.

// boundsBatch is the number of codes whose bounds are computed together.
const boundsBatch = 256

// eachBound calls visit with the bounds of every code that one of the documents has.
func (m *matcher) eachBound(d *query.Distance, docs *roaring.Bitmap, visit func(term uint32, lower, upper float64)) {
	c := m.column(d.Field)
	var terms [boundsBatch]uint32
	var lower, upper [boundsBatch]float64
	for it := m.part.termsOf(c, docs).ManyIterator(); m.goesOn(); {
		n := it.NextMany(terms[:])
		if n == 0 {
			return
		}
		d.From.Bounds(c.terms.data, terms[:n], lower[:n], upper[:n])
		for i, term := range terms[:n] {
			visit(term, lower[i], upper[i])
		}
	}
}

// termsOf returns the terms that any of the documents has. Reading codes in their order is the fastest.
func (s *segment) termsOf(c *column, docs *roaring.Bitmap) *roaring.Bitmap {
	if docs.GetCardinality() == uint64(s.keys.len) {
		all := roaring.New()
		all.AddRange(0, uint64(c.terms.len))
		return all
	}
	used := make([]uint64, c.terms.len/64+1)
	docs.Iterate(func(doc uint32) bool {
		for own := c.valuesOf(doc); own.first < own.end; own.first++ {
			term := c.values.at(own.first)
			used[term/64] |= 1 << (term % 64)
		}
		return true
	})
	return roaring.FromDense(used, false)
}

// appendDocs appends the documents in docs that have a term.
func (c *column) appendDocs(dst []uint32, term uint32, docs *roaring.Bitmap) []uint32 {
	for p := c.postingsOf(only(term)); p.first < p.end; p.first++ {
		if doc := c.postings.at(p.first); docs.Contains(doc) {
			dst = append(dst, doc)
		}
	}
	return dst
}

// Measure returns the exact distance of a record, or false if it has no valid vector. It decodes into *buf, for reuse.
func Measure(r *record.Record, d *query.Distance, buf *[]float64) (distance float64, ok bool) {
	distance = math.Inf(1)
	err := r.EachVector(d.Field, buf, func(v []float64) { distance, ok = min(distance, d.From.Distance(v)), true })
	return distance, ok && err == nil
}

// measure sets the exact distances of hits.
func (v *View) measure(d *query.Distance, hits []Hit) error {
	keys := make([][]byte, len(hits))
	for i, h := range hits {
		keys[i] = h.Key
	}
	var buf []float64
	return v.Load(keys, func(i int, r *record.Record) error {
		hits[i].Distance, _ = Measure(r, d, &buf)
		return nil
	})
}

// rangeFilter matches the documents within a distance.
type rangeFilter struct {
	*matcher
	*query.VectorRange
}

func (*rangeFilter) estimate() int { return unknown + 1 } // it is the most expensive, so it comes last

func (f *rangeFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	candidates = f.part.visible(candidates) // the others may not be in the store
	var inside, open []uint32
	c := f.column(f.Field)
	f.eachBound(f.Distance, candidates, func(term uint32, lower, upper float64) {
		if upper <= f.Radius {
			inside = c.appendDocs(inside, term, candidates)
		} else if lower <= f.Radius {
			open = c.appendDocs(open, term, candidates)
		}
	})
	hits := make([]Hit, len(open))
	for i, doc := range open {
		hits[i].Key = f.part.keys.at(doc)
	}
	if f.err == nil {
		f.err = f.view.measure(f.Distance, hits)
	}
	for i, h := range hits {
		if h.Distance <= f.Radius {
			inside = append(inside, open[i])
		}
	}
	slices.Sort(inside)
	return roaring.BitmapOf(inside...)
}

// CompareDistances orders hits by distance, and then by key.
func CompareDistances(a, b Hit) int {
	return cmp.Or(cmp.Compare(a.Distance, b.Distance), CompareKeys(a.Key, b.Key))
}

// Nearest returns the n closest of the matches in order, and the number of matches that have a vector.
func (ms *Matches) Nearest(d *query.Distance, n int) (nearest []Hit, total int, err error) {
	for _, p := range ms.parts {
		p.docs, p.scores = p.withVector(d)
		total += int(p.docs.GetCardinality())
	}
	if n == 0 {
		return nil, total, nil
	}
	candidates, err := ms.mayBeNearest(d, n)
	best := Least[Hit]{N: n, Compare: CompareDistances}
	for len(candidates) > 0 && err == nil {
		if last, isFull := best.Last(); isFull && candidates[0].Distance > last.Distance {
			break
		}
		batch := candidates[:min(len(candidates), n, fetchKeys)]
		candidates, err = candidates[len(batch):], ms.view.measure(d, batch)
		for _, h := range batch {
			best.Add(h)
		}
	}
	return best.Take(), total, err
}

// withVector returns the matches that have a vector, and their scores.
func (p *matchedPart) withVector(d *query.Distance) (docs *roaring.Bitmap, scores []float64) {
	c := p.column(d.Field)
	if !c.isMultiValued && c.valueCount == int(p.part.keys.len) {
		return p.docs, p.scores
	}
	docs = p.part.withAny(fieldColumn(d.Field)).apply(p.docs)
	if p.scores != nil {
		scores = []float64{}
		p.each(func(doc uint32, i int) bool {
			if docs.Contains(doc) {
				scores = append(scores, p.scores[i])
			}
			return true
		})
	}
	return docs, scores
}

// mayBeNearest returns the matches whose codes allow them to be among the n closest. Their distances are lower bounds, in ascending order.
func (ms *Matches) mayBeNearest(d *query.Distance, n int) ([]Hit, error) {
	type candidate struct {
		part  *matchedPart
		term  uint32
		lower float64
	}
	const candidateBytes = 96 // with its hit
	var candidates []candidate
	uppers, limit := Least[float64]{N: n, Compare: cmp.Compare[float64]}, math.Inf(1)
	for _, p := range ms.parts {
		isOnePerDoc := !p.column(d.Field).isMultiValued // otherwise n codes may be of fewer documents
		p.eachBound(d, p.docs, func(term uint32, lower, upper float64) {
			if lower > limit {
				return
			}
			if candidates = append(candidates, candidate{p, term, lower}); isOnePerDoc {
				uppers.Add(upper)
			}
			if last, isFull := uppers.Last(); isFull {
				limit = last
			}
		})
		if p.err == nil {
			p.err = ms.view.Hold(len(candidates) * candidateBytes)
		}
		if p.err != nil {
			return nil, p.err
		}
	}
	if least := uppers.Take(); len(least) == n {
		candidates = slices.DeleteFunc(candidates, func(c candidate) bool { return c.lower > least[n-1] })
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.lower, b.lower) })

	var hits []Hit
	left := map[*matchedPart]*roaring.Bitmap{} // a document with several vectors is returned once
	for _, c := range candidates {
		p, column := c.part, c.part.column(d.Field)
		if left[p] == nil {
			if left[p] = p.docs; column.isMultiValued {
				left[p] = p.docs.Clone()
			}
		}
		for _, doc := range column.appendDocs(nil, c.term, left[p]) {
			h := p.hit(doc, int(p.docs.Rank(doc))-1)
			if h.Distance = c.lower; column.isMultiValued {
				left[p].Remove(doc)
			}
			hits = append(hits, h)
		}
	}
	return hits, nil
}
