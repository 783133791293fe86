package execute

import (
	"iter"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// run is a search or an aggregation in one partition.
type run struct {
	*Job
	*query.Request
	view    *index.View
	matches *index.Matches
	numbers []float64      // for index.Measure
	list    []record.Value // for values
	tags    []byte         // for value
}

func (r *run) match(encodedStatistics []byte) (err error) {
	if r.matches, err = r.view.Match(r.Query); err != nil || !r.NeedsScores() {
		return err
	}
	var statistics *index.Statistics
	switch {
	case len(encodedStatistics) > 0:
		statistics, err = r.decodeStatistics(encodedStatistics)
	case r.Request.NeedsStatistics():
		statistics, err = r.matches.Statistics()
	}
	if err != nil {
		return err
	}
	return r.matches.Score(statistics)
}

// row is a match on its way to the result.
type row struct {
	index.Hit
	// order is the sort value, if hasOrder is set.
	order    []byte
	hasOrder bool
	// content has a value for each of Request.Outputs, and then the names and values of Request.OutputsAll.
	content  []byte
	isLoaded bool
}

// batchRows is the number of rows that are loaded together.
const batchRows = 32

// inBatches calls f with the rows of some hits at a time. It reuses the slice.
func inBatches(hits iter.Seq[index.Hit], f func([]row) error) error {
	batch := make([]row, 0, batchRows)
	for h := range hits {
		if batch = append(batch, row{Hit: h}); len(batch) == batchRows {
			if err := f(batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	return f(batch)
}

func keysOf(rows []row) [][]byte {
	keys := make([][]byte, len(rows))
	for i := range rows {
		keys[i] = rows[i].Key
	}
	return keys
}

// isKnown reports whether an output of a row needs no record. A search returns numbers as they are spelled, which the index does not keep.
func (r *run) isKnown(o *query.Output, of *row) bool {
	switch f := o.Selector.Field; {
	case f == nil || o.IsKey || o.IsScore:
		return o.IsKey || o.IsScore || r.isNearest(o.Distance)
	case r.Kind != Aggregate:
		return false
	case o.IsSortValue && o.Values == aggregate.OneValue:
		return true
	case hasShape(f):
		return !of.IsOpaque(f)
	default:
		return f.Sortable && f.KeepsCase && r.Definition.IsOfHashes()
	}
}

func hasShape(f *schema.Field) bool { return f.Type == schema.Numeric || index.HasSpelling(f) }

func (r *run) needsRecords(rows []row) bool {
	for i := range rows {
		for n := range r.Outputs {
			if !r.isKnown(&r.Outputs[n], &rows[i]) {
				return true
			}
		}
	}
	return r.OutputsAll
}

func (r *run) isNearest(d *query.Distance) bool { return r.Nearest != nil && d == r.Nearest.Distance }

// contents holds the content of rows.
type contents struct {
	chunk wire.Writer
	size  int
	// onGrowth is called with the size after each row and within long ones, and ends the work with an error.
	onGrowth func(size int) error
}

// chunkBytes is the size from which the next row starts a new chunk, so that no growing buffer copies large rows.
const chunkBytes = 32 << 10

// fill sets the content of rows, and adds it to c.
func (r *run) fill(rows []row, c *contents) error {
	write := func(i int, rec *record.Record) error {
		w := &c.chunk
		if len(w.Buf) >= chunkBytes {
			w.Buf = make([]byte, 0, chunkBytes+chunkBytes/4)
		}
		from, others := len(w.Buf), c.size-len(rows[i].content) // a row may be loaded again
		for n := range r.Outputs {
			err := r.writeOutput(w, &r.Outputs[n], &rows[i], rec)
			if err == nil && len(w.Buf) >= chunkBytes {
				err = c.onGrowth(others + len(w.Buf) - from)
			}
			if err != nil {
				return err
			}
		}
		if r.OutputsAll {
			before := func(bytes int) error {
				if len(w.Buf)+bytes < 2*chunkBytes {
					return nil
				}
				return c.onGrowth(others + len(w.Buf) - from + bytes)
			}
			if err := writeAll(w, rec, before); err != nil {
				return err
			}
		}
		rows[i].content, c.size = w.Buf[from:], others+len(w.Buf)-from
		return c.onGrowth(c.size)
	}
	if r.needsRecords(rows) {
		return r.view.Load(keysOf(rows), write)
	}
	for i := range rows {
		if err := write(i, nil); err != nil {
			return err
		}
	}
	return r.view.Interrupt()
}

// writeAll writes the names and values of all fields. It calls before with the size of each, and stops at its error.
func writeAll(w *wire.Writer, rec *record.Record, before func(bytes int) error) error {
	err := before(rec.DocumentSize())
	if err != nil {
		return err
	}
	rec.Each(func(name, value []byte) {
		if err == nil {
			err = before(len(name) + len(value))
		}
		if err == nil {
			w.Bytes(name)
			w.Bytes(value)
		}
	})
	return err
}

func (r *run) writeOutput(w *wire.Writer, o *query.Output, of *row, rec *record.Record) error {
	if o.Values != aggregate.OneValue {
		return r.writeList(w, o, of, rec)
	}
	v, err := r.value(o, of, rec)
	writeValue(w, v)
	return err
}

// value returns an output of a row, which is valid until the next call. rec may be nil if the output is known.
func (r *run) value(o *query.Output, of *row, rec *record.Record) (record.Value, error) {
	switch f := o.Selector.Field; {
	case o.IsKey:
		_, name := ring.ParseStoredKey(of.Key)
		return record.Value{Kind: record.String, Text: name}, nil
	case o.IsScore:
		return record.Value{Kind: record.Number, Number: of.Score}, nil
	case o.Distance != nil:
		if distance, ok := r.distance(o.Distance, of, rec); ok {
			return record.Value{Kind: record.Number, Number: distance}, nil
		}
	case !r.isKnown(o, of):
		return rec.Get(&o.Selector)
	case index.HasSpelling(f):
		r.tags = of.AppendTags(r.tags[:0], f)
		if len(r.tags) > 0 {
			return record.Value{Kind: record.String, Text: r.tags}, nil
		}
	default:
		if term, ok := of.SortValue(f); ok && f.Type == schema.Numeric {
			return record.Value{Kind: record.Number, Number: index.DecodeNumber(term)}, nil
		} else if ok {
			return record.Value{Kind: record.String, Text: term}, nil
		}
	}
	return record.Value{}, nil
}

func (r *run) distance(d *query.Distance, of *row, rec *record.Record) (float64, bool) {
	if r.isNearest(d) {
		return of.Distance, true
	}
	return index.Measure(rec, d, &r.numbers)
}

func writeValue(w *wire.Writer, v record.Value) {
	if w.Int(int(v.Kind)); v.Kind != record.Missing {
		w.Bytes(v.Text)
	}
	if v.Kind == record.Number {
		w.Float(v.Number)
	}
}

func readValue(r *wire.Reader) (v record.Value) {
	if v.Kind = record.Kind(r.Int()); v.Kind != record.Missing {
		v.Text = r.Bytes()
	}
	if v.Kind == record.Number {
		v.Number = r.Float()
	}
	return v
}

// textOf returns a value as a search returns it. A computed number has the digits that Redis gives it.
func textOf(v record.Value) []byte {
	if v.Kind == record.Number && len(v.Text) == 0 {
		return strconv.AppendFloat(nil, v.Number, 'g', 12, 64)
	}
	return v.Text
}
