package execute

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// Document is a result of a search.
type Document struct {
	// Key is the name in its database.
	Key    []byte
	Score  float64
	Fields []Field
}

// Field is a part of a Document.
type Field struct{ Name, Value []byte }

// rowOverhead is about the memory of a row, without what it points to.
const rowOverhead = 128

// search returns the number of matches, and every row that may be in the result.
func (r *run) search(l Loading) ([]byte, error) {
	rows, total, err := r.selectRows()
	if err != nil {
		return nil, err
	}
	loaded, size, err := r.load(rows, l)
	if err != nil {
		return nil, err
	}
	const rowHeadBytes = 32
	for i := range rows {
		size += rowHeadBytes + len(rows[i].Key) + len(rows[i].order)
	}
	part := wire.Writer{Buf: make([]byte, 0, size)}
	part.Int(total)
	for i := range rows {
		rows[i].isLoaded = i < len(loaded)
		rows[i].writeTo(&part)
	}
	if !r.NoContent && len(loaded) > 0 {
		r.view.RecordUses(keysOf(loaded))
	}
	return part.Buf, nil
}

func (r *run) selectRows() (rows []row, total int, err error) {
	wanted := r.Offset + r.Limit
	if r.Kind == Search && r.Limit == 0 {
		wanted = 0
	}
	var hits iter.Seq[index.Hit]
	switch total = r.matches.Count(); {
	case r.Nearest != nil:
		if isByDistance := r.Sort == nil || r.isNearest(r.Sort.Distance) && !r.Sort.Descending; r.Kind == Aggregate || !isByDistance {
			wanted = r.Nearest.K // which of them are among the nearest of all partitions is not known yet
		}
		var nearest []index.Hit
		nearest, total, err = r.matches.Nearest(r.Nearest.Distance, min(wanted, r.Nearest.K))
		hits = slices.Values(nearest)
	case r.Sort == nil && r.Request.NeedsStatistics():
		hits = r.matches.FirstByScore(wanted)
	case r.Sort == nil:
		hits = r.matches.FirstByKey(wanted)
	case r.Sort.Field != nil && index.HasSortValue(r.Sort.Field):
		hits = r.matches.FirstByField(wanted, r.Sort.Field, r.Sort.Descending)
	default:
		hits = r.matches.All()
	}
	if err != nil || wanted == 0 || total == 0 {
		return nil, total, err
	}
	best, largest := index.Least[row]{N: wanted, Compare: orderOf(r.Request)}, 0
	err = inBatches(hits, func(batch []row) error {
		if err := r.setOrder(batch); err != nil {
			return err
		}
		for i := range batch {
			best.Add(batch[i])
			largest = max(largest, len(batch[i].order))
		}
		return r.view.Hold(best.Len() * (rowOverhead + largest))
	})
	return best.Take(), total, err
}

// setOrder sets the sort values of rows.
func (r *run) setOrder(rows []row) error {
	switch s := r.Sort; {
	case s == nil:
		return nil
	case s.Field != nil && index.HasSortValue(s.Field):
		for i := range rows {
			rows[i].order, rows[i].hasOrder = rows[i].SortValue(s.Field)
		}
		return nil
	case r.isNearest(s.Distance):
		for i := range rows {
			rows[i].order, rows[i].hasOrder = index.AppendNumber(nil, rows[i].Distance), true
		}
		return nil
	}
	return r.view.Load(keysOf(rows), func(i int, rec *record.Record) (err error) {
		rows[i].order, rows[i].hasOrder, err = r.loadOrder(&rows[i], rec)
		return err
	})
}

func (r *run) loadOrder(of *row, rec *record.Record) (order []byte, ok bool, err error) {
	if r.Sort.Distance != nil {
		distance, ok := r.distance(r.Sort.Distance, of, rec)
		return index.AppendNumber(nil, distance), ok, nil
	}
	_, err = rec.EachValue(r.Sort.Field, math.MaxInt, func(v record.Value) error {
		if !ok {
			order, ok = index.AppendSortText(nil, r.Sort.Field, v.Text), true
		}
		return nil
	})
	if ok {
		return order, true, nil
	}
	return nil, false, err
}

// orderOf returns the order of a request's results.
func orderOf(r *query.Request) func(a, b row) int {
	if r.Sort == nil && r.Nearest != nil {
		return func(a, b row) int { return index.CompareDistances(a.Hit, b.Hit) }
	}
	if r.Sort == nil {
		return func(a, b row) int { return cmp.Or(cmp.Compare(b.Score, a.Score), index.CompareKeys(a.Key, b.Key)) }
	}
	return func(a, b row) int {
		order := bytes.Compare(a.order, b.order)
		switch {
		case a.hasOrder && !b.hasOrder:
			return -1
		case b.hasOrder && !a.hasOrder:
			return 1
		case order == 0:
			return index.CompareKeys(a.Key, b.Key)
		case r.Sort.Descending:
			return -order
		}
		return order
	}
}

func (r *row) writeTo(w *wire.Writer) {
	w.Bytes(r.Key)
	w.Float(r.Score)
	w.Float(r.Distance)
	if r.hasOrder {
		writeValue(w, record.Value{Kind: record.String, Text: r.order})
	} else {
		writeValue(w, record.Value{})
	}
	if w.Bool(r.isLoaded); r.isLoaded {
		w.Bytes(r.content)
	}
}

func readRow(r *wire.Reader) row {
	hit, order := index.Hit{Key: r.Bytes(), Score: r.Float(), Distance: r.Float()}, readValue(r)
	next := row{Hit: hit, order: order.Text, hasOrder: order.Kind != record.Missing, isLoaded: r.Bool()}
	if next.isLoaded {
		next.content = r.Bytes()
	}
	return next
}

// readRows returns the rows of all parts and the number of matches. Of a search for the nearest, it keeps only those.
func (j *Job) readRows(parts [][]byte) (rows []row, total int, err error) {
	for _, part := range parts {
		r := wire.NewReader(part)
		for total += r.Int(); r.More(); {
			if len(rows) == cap(rows) {
				rows = slices.Grow(rows, len(rows)) // append would grow by only a quarter
			}
			rows = append(rows, readRow(r))
		}
		if !r.IsDone() {
			return nil, 0, errMalformed
		}
	}
	if nearest := j.Request.Nearest; nearest != nil {
		slices.SortFunc(rows, func(a, b row) int { return index.CompareDistances(a.Hit, b.Hit) })
		return rows[:min(len(rows), nearest.K)], min(total, nearest.K), nil
	}
	return rows, total, nil
}

func (j *Job) mergeSearch(parts [][]byte) (*Result, error) {
	rows, total, err := j.readRows(parts)
	if err != nil {
		return nil, err
	}
	request := j.Request
	slices.SortFunc(rows, orderOf(request))
	rows = rows[min(len(rows), request.Offset):min(len(rows), request.Offset+request.Limit)]
	if slices.ContainsFunc(rows, func(r row) bool { return !r.isLoaded }) {
		return &Result{Unloaded: keysOf(rows)}, nil
	}
	result := &Result{Total: total, Documents: make([]Document, len(rows))}
	for i, row := range rows {
		d, r := &result.Documents[i], wire.NewReader(row.content)
		_, d.Key = ring.ParseStoredKey(row.Key)
		d.Score = row.Score
		for _, o := range request.Outputs {
			if v := readValue(r); v.Kind != record.Missing {
				d.Fields = append(d.Fields, Field{[]byte(o.Name), textOf(v)})
			}
		}
		for r.More() {
			d.Fields = append(d.Fields, Field{r.Bytes(), r.Bytes()})
		}
		if !r.IsDone() {
			return nil, errMalformed
		}
	}
	return result, nil
}
