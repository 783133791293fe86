package index

import (
	"iter"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// maxClasses bounds the table in which Tally counts the matches of a part.
const maxClasses = 1 << 16

// class is the matches of a part that have the same values.
type class struct{ count, doc, place uint32 }

const classBytes = 12

// Tally is like All, but may replace the matches that have the same values in some fields by one of them; see Hit.Others. It compares the
// numbers of terms, so for each field HasSortValue or HasSpelling must be true. Of a sortable string, only the sort value counts.
func (ms *Matches) Tally(fields []*schema.Field) (iter.Seq[Hit], error) {
	classifiers := make([]classifier, len(ms.parts))
	most := 0
	for i, p := range ms.parts {
		classifiers[i] = newClassifier(p, fields)
		most = max(most, classifiers[i].classes)
	}
	if err := ms.view.grow(most * classBytes); err != nil {
		return nil, err
	}
	return func(yield func(Hit) bool) {
		table := make([]class, most)
		for i, p := range ms.parts {
			if !p.tally(&classifiers[i], table, yield) {
				return
			}
		}
	}, nil
}

// tally reports whether yield wants more. It leaves the table empty in that case.
func (p *matchedPart) tally(c *classifier, table []class, yield func(Hit) bool) (wantsMore bool) {
	wantsMore = true
	p.each(func(doc uint32, place int) bool {
		if n, ok := c.classOf(doc); ok {
			table[n] = class{table[n].count + 1, doc, uint32(place)}
		} else {
			wantsMore = yield(p.hit(doc, place))
		}
		return wantsMore
	})
	for n := 0; n < c.classes && wantsMore; n++ {
		found := table[n]
		if found.count > 0 {
			h := p.hit(found.doc, int(found.place))
			h.Others = found.count - 1
			wantsMore = yield(h)
			table[n] = class{}
		}
	}
	return wantsMore
}

// classifier numbers the combinations of terms in some columns of a part.
type classifier struct {
	columns []classified
	classes int // 0 if there would be more than matches, or than maxClasses
}

type classified struct {
	*column
	opaque span // the terms that do not tell a document's value
}

func newClassifier(p *matchedPart, fields []*schema.Field) classifier {
	c := classifier{classes: 1}
	for _, f := range fields {
		if f.Type != schema.Numeric && f.Sortable {
			c.columns = append(c.columns, classified{column: p.part.columns[sortColumn(f)]})
			continue
		}
		shapes := p.part.columns[shapeColumn(f)]
		c.columns = append(c.columns, classified{column: p.column(f)}, classified{shapes, shapes.terms.find([]byte{markOpaque})})
	}
	limit := min(int(p.docs.GetCardinality()), maxClasses)
	for _, next := range c.columns {
		c.classes *= int(next.terms.len) + 1
		if c.classes > limit {
			return classifier{}
		}
	}
	return c
}

// classOf returns false for a document that has to be looked at by itself.
func (c *classifier) classOf(doc uint32) (n uint32, ok bool) {
	for i := range c.columns {
		next := &c.columns[i]
		n *= next.terms.len + 1
		own := next.valuesOf(doc)
		if own.len() == 0 {
			continue
		}
		term := next.values.at(own.first)
		if own.len() > 1 || (next.opaque.first <= term && term < next.opaque.end) {
			return 0, false
		}
		n += term + 1
	}
	return n, c.classes > 0
}
