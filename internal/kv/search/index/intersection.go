package index

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/search/query"
)

// andFilter matches what all its children match.
type andFilter struct {
	children  []filter
	proximity *proximity // nil if the places of words do not matter
	least     int        // of the children's estimates
}

func (f *andFilter) estimate() int { return f.least }

func (f *andFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	if f.least == 0 {
		return noDocs
	}
	selectiveFirst := slices.Clone(f.children)
	slices.SortStableFunc(selectiveFirst, func(a, b filter) int { return a.estimate() - b.estimate() })
	for _, child := range selectiveFirst {
		if candidates = child.apply(candidates); candidates.IsEmpty() {
			return noDocs
		}
	}
	if f.proximity != nil {
		return keep(candidates, f.proximity.holds)
	}
	return candidates
}

// maxTested is the number of candidates up to which testing their values is faster than looking up the terms of a clause.
const maxTested = 8

// prepareAnd starts with the tags, which tend to be selective, and looks up no terms that it does not need. Words are always looked up,
// because statistics count them.
func (m *matcher) prepareAnd(n *query.And) filter {
	f := &andFilter{children: make([]filter, len(n.Children)), least: unknown}
	for _, wantsTags := range []bool{true, false} {
		for i, child := range n.Children {
			if _, isTags := child.(*query.Tags); isTags != wantsTags {
				continue
			}
			if f.least == 0 && len(m.words) == 0 {
				return nothing
			}
			if f.least <= maxTested {
				f.children[i] = m.prepareTest(child)
			}
			if f.children[i] == nil {
				f.children[i] = m.prepareClause(child)
			}
			f.least = min(f.least, f.children[i].estimate())
		}
	}
	if n.Proximity != nil && f.least > 0 {
		f.proximity = m.newProximity(*n.Proximity, f.children)
	}
	return f
}

// prepareTest returns a filter that looks up no terms, or nil if the node has none.
func (m *matcher) prepareTest(node query.Node) filter {
	switch n := node.(type) {
	case *query.Range:
		return &testFilter{m, m.column(n.Field), func(term []byte) bool { return n.Min <= DecodeNumber(term) && DecodeNumber(term) <= n.Max }}
	case *query.Circle:
		return &testFilter{m, m.column(n.Field), func(term []byte) bool { return decodePoint(term).MetersTo(n.Center) <= n.Meters }}
	case *query.Tags:
		if len(n.Patterns) <= maxTested {
			return &testFilter{m, m.column(n.Field), func(term []byte) bool {
				return slices.ContainsFunc(n.Patterns, func(p query.Pattern) bool { return p.Matches(term) })
			}}
		}
	}
	return nil
}

// testFilter matches the documents that have a term which passes a test.
type testFilter struct {
	matcher *matcher
	column  *column
	passes  func(term []byte) bool
}

func (*testFilter) estimate() int { return unknown }

func (f *testFilter) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	return keep(candidates, func(doc uint32) bool {
		for own := f.column.valuesOf(doc); own.first < own.end && f.matcher.spend(1); own.first++ {
			if f.passes(f.column.terms.at(f.column.values.at(own.first))) {
				return true
			}
		}
		return false
	})
}
