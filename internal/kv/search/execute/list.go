package execute

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// listKind is the kind of a value in the content of a row whose text holds other values.
const listKind = record.Number + 1

// maxListValues limits the values of one field that a group takes from a document.
const maxListValues = 100_000

var errListValues = fmt.Errorf("a group can take %d values of a field from one document: load a path that matches fewer", maxListValues)

// writeList writes the values of an output that may have several. A single one is written as it is.
func (r *run) writeList(w *wire.Writer, o *query.Output, of *row, rec *record.Record) error {
	values, err := r.values(o, of, rec)
	if err != nil {
		return err
	}
	if o.Values == aggregate.DistinctValues {
		slices.SortFunc(values, compareValues)
		values = slices.CompactFunc(values, func(a, b record.Value) bool { return compareValues(a, b) == 0 })
	}
	if len(values) == 1 {
		writeValue(w, values[0])
		return nil
	}
	var elements wire.Writer
	for _, v := range values {
		writeValue(&elements, v)
	}
	writeValue(w, record.Value{Kind: listKind, Text: elements.Buf})
	return nil
}

// values returns all values of an output, with tags divided as in the index. The result is valid until the next call.
func (r *run) values(o *query.Output, of *row, rec *record.Record) (_ []record.Value, err error) {
	r.list = r.list[:0]
	add := func(v record.Value) {
		if v.Kind != record.Missing && len(r.list) <= maxListValues {
			r.list = append(r.list, v)
		}
	}
	f := o.Selector.Field
	divide := func(v record.Value) {
		if f == nil || f.Type != schema.Tag || v.Kind != record.String {
			add(v)
			return
		}
		for tag := range record.Tags(f, v.Text) {
			if o.IsSortValue {
				tag = index.AppendSortText(nil, f, tag)
			}
			if len(tag) > 0 || f.IndexEmpty {
				add(record.Value{Kind: record.String, Text: tag})
			}
		}
	}
	if o.Distance != nil || r.isKnown(o, of) {
		var v record.Value
		v, err = r.value(o, of, rec)
		divide(v)
	} else {
		err = rec.Visit(&o.Selector, divide)
	}
	if len(r.list) > maxListValues {
		return nil, errListValues
	}
	return r.list, err
}

func compareValues(a, b record.Value) int {
	if a.Kind == record.Number && b.Kind == record.Number {
		return cmp.Compare(a.Number, b.Number) // whatever their spelling
	}
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), bytes.Compare(a.Text, b.Text))
}

// readInput reads an output of an aggregation.
func readInput(r *wire.Reader) aggregate.Value {
	v := readValue(r)
	if v.Kind != listKind {
		return scalarInput(v)
	}
	var elements []aggregate.Value
	for list := wire.NewReader(v.Text); list.More(); {
		elements = append(elements, scalarInput(readValue(list)))
	}
	return aggregate.List(elements)
}

func scalarInput(v record.Value) aggregate.Value {
	switch v.Kind {
	case record.Number:
		return aggregate.Number(v.Number)
	case record.String:
		return aggregate.String(v.Text)
	}
	return aggregate.Value{}
}
