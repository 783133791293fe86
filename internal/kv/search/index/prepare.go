package index

import (
	"bytes"
	"fmt"
	"math"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// matcher evaluates a query on one part of a view. After an error, its filters match nothing.
type matcher struct {
	view  *View
	part  *part
	words []*wordFilter // as in Query.Words
	err   error

	work    int // since the last call of goesOn
	clauses int // that have been prepared
}

// goesOn reports whether the query should continue.
func (m *matcher) goesOn() bool {
	if m.err == nil {
		m.err = m.view.Interrupt()
	}
	return m.err == nil
}

// maxWork is the number of small steps, such as comparisons, between two calls of Reading.Interrupt.
const maxWork = 1 << 14

// spend is like goesOn after that many small steps, but asks only now and then.
func (m *matcher) spend(steps int) bool {
	if m.work += steps; m.work < maxWork {
		return m.err == nil
	}
	m.work = 0
	return m.goesOn()
}

// The approximate cost of looking up terms in a column.
const lookupSteps, filterBytes = 64, 96

// account records a lookup that has found that many spans of terms. A long query on many fields can take more memory than its results.
func (m *matcher) account(spans int) {
	if spans > 0 && m.err == nil {
		m.err = m.view.grow(filterBytes + 8*spans)
	}
	m.spend(lookupSteps + spans)
}

// prepare looks up the terms of a node.
func (m *matcher) prepare(node query.Node) filter {
	if m.account(1); m.err != nil {
		return nothing
	}
	switch n := node.(type) {
	case *query.And:
		return m.prepareAnd(n)
	case *query.Or:
		return newOrFilter(m.prepareAll(n.Children))
	case *query.Not:
		return notFilter{m.prepare(n.Child)}
	case *query.Optional:
		return optionalFilter{m.prepare(n.Child)}
	case *query.Weighted:
		return weightedFilter{m.prepare(n.Child), n.Weight}
	case *query.Word:
		m.words[n.Number] = m.prepareWord(n)
		return m.words[n.Number]
	case *query.Tags:
		return m.prepareTags(n)
	case *query.Range:
		c := m.column(n.Field)
		return newTermFilter(c, spans{}.with(numbersBetween(c, n.Min, n.Max)))
	case *query.Circle:
		return m.prepareCircle(n)
	case *query.Missing:
		return m.prepareMark(markMissing, n.Field)
	case *query.Empty:
		return m.prepareMark(markEmpty, n.Field)
	case *query.Keys:
		return m.prepareKeys(n)
	case *query.VectorRange:
		return &rangeFilter{matcher: m, VectorRange: n}
	}
	panic(fmt.Sprintf("index: unknown node %T", node))
}

func (m *matcher) prepareAll(nodes []query.Node) []filter {
	filters := make([]filter, len(nodes))
	for i, n := range nodes {
		filters[i] = m.prepareClause(n)
	}
	return filters
}

func (m *matcher) prepareClause(n query.Node) filter {
	if m.clauses++; m.clauses > maxUninterrupted {
		return interruptible{m.prepare(n), m}
	}
	return m.prepare(n)
}

// maxUninterrupted is the number of clauses that are applied to a segment without asking whether the query should end.
const maxUninterrupted = 16

// interruptible is a filter that does nothing once the query should end.
type interruptible struct {
	filter
	matcher *matcher
}

func (f interruptible) apply(candidates *roaring.Bitmap) *roaring.Bitmap {
	if !f.matcher.goesOn() {
		return noDocs
	}
	return f.filter.apply(candidates)
}

func (m *matcher) column(f *schema.Field) *column { return m.part.columns[fieldColumn(f)] }

// withPattern returns the terms that have a pattern.
func (m *matcher) withPattern(c *column, p query.Pattern) []span {
	switch {
	case p.AnyStart:
		return m.search(c, p.Matches)
	case p.AnyEnd:
		return []span{c.terms.from(p.Text, p.Text)}
	}
	return []span{c.terms.find(p.Text)}
}

// search tests all terms of a column.
func (m *matcher) search(c *column, passes func(term []byte) bool) spans {
	if !m.goesOn() {
		return nil
	}
	return c.terms.where(span{0, c.terms.len}, passes)
}

func (m *matcher) prepareTags(n *query.Tags) filter {
	c := m.column(n.Field)
	var terms []span
	for _, p := range n.Patterns {
		found := m.withPattern(c, p)
		if m.account(len(found)); m.err != nil {
			return nothing
		}
		terms = append(terms, found...)
	}
	return newTermFilter(c, unite(terms))
}

// wordFilter is the union of a word's terms in several fields.
type wordFilter struct {
	*orFilter
	word   *query.Word
	fields []wordField // only those that have the word
}

type wordField struct {
	*termFilter
	field *schema.Field
}

func (m *matcher) prepareWord(n *query.Word) *wordFilter {
	f := &wordFilter{word: n}
	var children []filter
	for _, field := range n.Fields {
		c := m.column(field)
		var terms []span
		if n.Edits > 0 {
			terms = m.search(c, text.NewNeighbors(string(n.Text), n.Edits).Contains)
		} else {
			terms = m.withPattern(c, n.Pattern)
		}
		if n.Stem != "" && !field.NoStem {
			terms = append(terms, c.withStem(n.Stem)...)
		}
		if c.terms.len > 0 && bytes.Equal(c.terms.at(0), valueBoundary) {
			for i := range terms {
				terms[i].first = max(terms[i].first, 1)
			}
		}
		found := newTermFilter(c, unite(terms))
		if m.account(len(found.terms)); m.err != nil {
			break
		}
		if found.postings > 0 {
			f.fields, children = append(f.fields, wordField{found, field}), append(children, found)
		}
	}
	f.orFilter = newOrFilter(children)
	return f
}

// numbersBetween returns the terms that start with a number from least to most.
func numbersBetween(c *column, least, most float64) span {
	if math.IsNaN(least) || math.IsNaN(most) {
		return span{}
	}
	var bounds [2 * numberBytes]byte
	return c.terms.from(AppendNumber(bounds[:0], least), AppendNumber(bounds[numberBytes:numberBytes], most))
}

// prepareCircle tests the points between the circle's northern and southern ends.
func (m *matcher) prepareCircle(n *query.Circle) filter {
	if !m.goesOn() {
		return nothing
	}
	const margin = 1e-9 // degrees, for rounding
	c, reach := m.column(n.Field), n.Meters/record.MetersPerDegree+margin
	// A degree of longitude is shortest at the end that is nearer to the pole. The chord there is shorter than any path.
	cosine := math.Cos(min(math.Abs(n.Center.Latitude)+reach, 90) * math.Pi / 180)
	return newTermFilter(c, c.terms.where(numbersBetween(c, n.Center.Latitude-reach, n.Center.Latitude+reach), func(term []byte) bool {
		p := decodePoint(term)
		east := math.Abs(p.Longitude - n.Center.Longitude)
		return min(east, 360-east)*cosine*2/math.Pi <= reach && p.MetersTo(n.Center) <= n.Meters
	}))
}

func (m *matcher) prepareMark(mark byte, f *schema.Field) filter {
	c := m.part.columns[markColumn]
	return newTermFilter(c, spans{}.with(c.terms.find(appendMark(nil, mark, f))))
}

func (m *matcher) prepareKeys(n *query.Keys) filter {
	docs := roaring.New()
	var key []byte
	for _, name := range n.Names {
		key = m.view.Layout.AppendStoredKey(key[:0], m.view.definition.Database, name)
		if doc, found := m.part.find(key, hashOf(key)); found {
			docs.Add(doc)
		}
	}
	return setFilter{docs}
}

// eachWord calls visit for the words of which a filter needs at least one.
func eachWord(f filter, visit func(*wordFilter)) {
	switch f := f.(type) {
	case *wordFilter:
		visit(f)
	case *andFilter:
		for _, child := range f.children {
			eachWord(child, visit)
		}
	case *orFilter:
		for _, child := range f.children {
			eachWord(child, visit)
		}
	case weightedFilter:
		eachWord(f.filter, visit)
	case interruptible:
		eachWord(f.filter, visit)
	}
}
