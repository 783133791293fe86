package index

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
)

// filter is a node of a query, prepared for one segment. The sets that filters get and return are never modified, so they may be shared.
type filter interface {
	// estimate returns an upper bound on the number of matches.
	estimate() int
	// apply returns the candidates that match.
	apply(candidates *roaring.Bitmap) *roaring.Bitmap
}

// unknown is the estimate of a filter that may match every document.
const unknown = 1 << 30

var noDocs = roaring.New()

// nothing matches no document.
var nothing filter = &termFilter{column: emptyColumn}

func without(docs, others *roaring.Bitmap) *roaring.Bitmap {
	if docs.IsEmpty() || others.IsEmpty() {
		return docs
	}
	return roaring.AndNot(docs, others)
}

// keep returns the documents that pass a test.
func keep(docs *roaring.Bitmap, passes func(doc uint32) bool) *roaring.Bitmap {
	kept, keepsAll := make([]uint32, 0, 16), true
	docs.Iterate(func(doc uint32) bool {
		if passes(doc) {
			kept = append(kept, doc)
		} else {
			keepsAll = false
		}
		return true
	})
	switch {
	case keepsAll:
		return docs
	case len(kept) == 0:
		return noDocs
	}
	return roaring.BitmapOf(kept...)
}

// termFilter matches the documents that have any of some terms in a column.
type termFilter struct {
	column   *column
	terms    spans
	postings int
}

func newTermFilter(c *column, terms spans) *termFilter {
	f := &termFilter{column: c, terms: terms}
	for _, s := range terms {
		f.postings += c.postingsOf(s).len()
	}
	return f
}

func (f *termFilter) estimate() int { return f.postings }

// probeCost is how many postings can be read in the time that it takes to find the values of a document.
const probeCost = 4

// apply reads either the values of the candidates or the postings of the terms, whichever is less work. So a selective clause makes the
// others cheap.
func (f *termFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	if f.postings == 0 || candidates.IsEmpty() {
		return noDocs
	}
	c, last := f.column, candidates.Maximum()
	if valuesPerDoc := int(c.valueStarts.at(last+1) / (last + 1)); int(candidates.GetCardinality())*(probeCost+valuesPerDoc) < f.postings {
		return keep(candidates, func(doc uint32) bool { return c.has(doc, f.terms) })
	}
	docs := f.readPostings(last)
	docs.And(candidates)
	return docs
}

// readPostings returns the documents of the terms, up to a last one.
func (f *termFilter) readPostings(last uint32) *roaring.Bitmap {
	each := func(visit func(doc uint32)) {
		for _, s := range f.terms {
			for p := f.column.postingsOf(s); p.first < p.end; p.first++ {
				if doc := f.column.postings.at(p.first); doc <= last {
					visit(doc)
				}
			}
		}
	}
	if words := int(last/64) + 1; 4*f.postings > words { // setting bits is then faster than sorting
		dense := make([]uint64, words)
		each(func(doc uint32) { dense[doc/64] |= 1 << (doc % 64) })
		return roaring.FromDense(dense, false)
	}
	docs := make([]uint32, 0, f.postings)
	each(func(doc uint32) { docs = append(docs, doc) })
	slices.Sort(docs)
	return roaring.BitmapOf(docs...)
}

// setFilter matches given documents.
type setFilter struct{ docs *roaring.Bitmap }

func (f setFilter) estimate() int { return int(f.docs.GetCardinality()) }

func (f setFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	return roaring.And(f.docs, candidates)
}

// orFilter matches what any of its children matches.
type orFilter struct {
	children []filter
	sum      int // of the children's estimates
}

func newOrFilter(children []filter) *orFilter {
	f := &orFilter{children: children}
	for _, child := range children {
		f.sum = min(f.sum+child.estimate(), unknown)
	}
	return f
}

func (f *orFilter) estimate() int { return f.sum }

func (f *orFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	union, isOwn := noDocs, false
	for _, child := range f.children {
		switch docs := child.apply(candidates); {
		case docs.IsEmpty():
		case union.IsEmpty():
			union = docs
		case isOwn:
			union.Or(docs)
		default:
			union, isOwn = roaring.Or(union, docs), true
		}
	}
	return union
}

// notFilter matches what its child does not.
type notFilter struct{ child filter }

func (notFilter) estimate() int { return unknown }

func (f notFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	return without(candidates, f.child.apply(candidates))
}

// optionalFilter matches everything, and keeps its child for the scores.
type optionalFilter struct{ child filter }

func (optionalFilter) estimate() int { return unknown }

func (optionalFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap { return candidates }

// weightedFilter is a filter whose scores are multiplied.
type weightedFilter struct {
	filter
	weight float64
}
