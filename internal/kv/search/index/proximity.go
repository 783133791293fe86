package index

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/query"
)

// boundaryGap is the number of places between two strings of an array, as in Redis.
const boundaryGap = 100

// proximity tests the places of the words in an intersection. A child with several words is at the places of any of them.
//
// As in Redis, the places of each text field continue from the previous field. Unlike in Redis, a phrase does not span fields.
type proximity struct {
	query.Proximity
	matcher *matcher
	fields  []proximityField // in the order of the schema
	places  [][]int          // for each child, in the document that is being tested
}

type proximityField struct {
	column   *column
	children []childTerms // those that have a word in the field
	boundary span
}

type childTerms struct {
	child int
	terms spans
}

// newProximity returns nil if fewer than two children have words.
func (m *matcher) newProximity(limits query.Proximity, children []filter) *proximity {
	p, byColumn := &proximity{Proximity: limits, matcher: m}, map[*column][]childTerms{}
	for _, child := range children {
		own, hasWords := map[*column][]span{}, false
		eachWord(child, func(w *wordFilter) {
			hasWords = true
			for _, f := range w.fields {
				own[f.column] = append(own[f.column], f.terms...)
			}
		})
		for c, terms := range own {
			byColumn[c] = append(byColumn[c], childTerms{len(p.places), unite(terms)})
			m.account(len(terms))
		}
		if hasWords && m.err == nil {
			p.places = append(p.places, nil)
		}
	}
	if len(p.places) < 2 || m.err != nil {
		return nil
	}
	for _, f := range textFields(m.view.definition) {
		c := m.column(f)
		p.fields = append(p.fields, proximityField{c, byColumn[c], c.terms.find(valueBoundary)})
	}
	return p
}

// holds reports whether a document has the words close enough together.
func (p *proximity) holds(doc uint32) bool {
	if !p.findPlaces(doc) {
		return false
	}
	if p.InOrder {
		return p.isCloseInOrder()
	}
	return p.isClose()
}

// findPlaces sets places, and reports whether every child has one.
func (p *proximity) findPlaces(doc uint32) bool {
	for child := range p.places {
		p.places[child] = p.places[child][:0]
	}
	place := 0
	for _, f := range p.fields {
		for own := f.column.valuesOf(doc); own.first < own.end; own.first++ {
			term := f.column.values.at(own.first)
			for _, c := range f.children {
				if c.terms.contains(term) {
					p.places[c.child] = append(p.places[c.child], place)
				}
			}
			if place++; term < f.boundary.end {
				place += boundaryGap - 1
			}
			if !p.matcher.spend(len(f.children) + 1) {
				return false
			}
		}
		if p.Slop == 0 {
			place += len(p.places) // children may share a place, so one would not be enough
		}
	}
	return !slices.ContainsFunc(p.places, func(places []int) bool { return len(places) == 0 })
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
		if !p.matcher.spend(len(p.places)) {
			break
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
		if next[behind]++; next[behind] == len(p.places[behind]) || !p.matcher.spend(len(p.places)) {
			return false
		}
	}
}
