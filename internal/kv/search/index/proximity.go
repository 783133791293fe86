package index

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/query"
)

// boundaryGap is the number of places between two strings of an array, as in Redis.
const boundaryGap = 100

// proximity tests the places of the words in an intersection. A child with several words is at the places of any of them.
type proximity struct {
	query.Proximity
	fields []proximityField // those in which every child has a word
	places [][]int          // for each child, in the document and field that are being tested
}

type proximityField struct {
	column   *column
	terms    []spans // for each child
	boundary span
}

// newProximity returns nil if fewer than two children have words.
func newProximity(limits query.Proximity, children []filter) *proximity {
	var columns []*column
	var terms []map[*column][]span
	for _, child := range children {
		own, hasWords := map[*column][]span{}, false
		eachWord(child, func(w *wordFilter) {
			hasWords = true
			for _, f := range w.fields {
				own[f.column] = append(own[f.column], f.terms...)
				if !slices.Contains(columns, f.column) {
					columns = append(columns, f.column)
				}
			}
		})
		if hasWords {
			terms = append(terms, own)
		}
	}
	if len(terms) < 2 {
		return nil
	}
	p := &proximity{Proximity: limits, places: make([][]int, len(terms))}
	for _, c := range columns {
		f := proximityField{column: c, boundary: c.terms.find(valueBoundary)}
		for _, own := range terms {
			if len(own[c]) > 0 {
				f.terms = append(f.terms, unite(own[c]))
			}
		}
		if len(f.terms) == len(terms) {
			p.fields = append(p.fields, f)
		}
	}
	return p
}

// holds reports whether any field of a document has the words close enough together.
func (p *proximity) holds(doc uint32) bool {
	return slices.ContainsFunc(p.fields, func(f proximityField) bool {
		if !p.findPlaces(f, doc) {
			return false
		}
		if p.InOrder {
			return p.isCloseInOrder()
		}
		return p.isClose()
	})
}

// findPlaces sets places, and reports whether every child has one.
func (p *proximity) findPlaces(f proximityField, doc uint32) bool {
	for child, terms := range f.terms {
		places, place := p.places[child][:0], 0
		for own := f.column.valuesOf(doc); own.first < own.end; own.first++ {
			term := f.column.values.at(own.first)
			if terms.contains(term) {
				places = append(places, place)
			}
			if place++; term < f.boundary.end {
				place += boundaryGap - 1
			}
		}
		if p.places[child] = places; len(places) == 0 {
			return false
		}
	}
	return true
}

func (p *proximity) isWithinSlop(first, last int) bool { return last-first+1-len(p.places) <= p.Slop }

func (p *proximity) isCloseInOrder() bool {
	for _, first := range p.places[0] {
		last := first
		for _, places := range p.places[1:] {
			next, _ := slices.BinarySearch(places, last+1)
			if next == len(places) {
				return false
			}
			last = places[next]
		}
		if p.isWithinSlop(first, last) {
			return true
		}
	}
	return false
}

// isClose slides a window over the places, always moving on the child that is furthest behind.
func (p *proximity) isClose() bool {
	next := make([]int, len(p.places))
	for {
		behind, last := 0, 0
		for child, places := range p.places {
			if last = max(last, places[next[child]]); places[next[child]] < p.places[behind][next[behind]] {
				behind = child
			}
		}
		if p.isWithinSlop(p.places[behind][next[behind]], last) {
			return true
		}
		if next[behind]++; next[behind] == len(p.places[behind]) {
			return false
		}
	}
}
