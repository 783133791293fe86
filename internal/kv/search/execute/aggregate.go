package execute

import (
	"iter"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// pipeline passes rows to the first stage of an aggregation.
type pipeline struct {
	*aggregate.Partial
	request *query.Request
	input   aggregate.Row
}

func newPipeline(r *query.Request) *pipeline {
	return &pipeline{Partial: r.Plan.NewPartial(), request: r}
}

func (p *pipeline) add(rows []row) error {
	in := &p.input
	for i := range rows {
		_, in.Key = ring.ParseStoredKey(rows[i].Key)
		in.Rank, in.Values, in.All = -rows[i].Score, in.Values[:0], in.All[:0]
		in.Others = int64(rows[i].Others)
		if p.request.Nearest != nil {
			in.Rank = rows[i].Distance
		}
		r := wire.NewReader(rows[i].content)
		for range p.request.Outputs {
			in.Values = append(in.Values, readInput(r))
		}
		for r.More() {
			in.All = append(in.All, aggregate.Field{Name: string(r.Bytes()), Value: aggregate.String(r.Bytes())})
		}
		if !r.IsDone() {
			return errMalformed
		}
		if err := p.Add(in); err != nil {
			return err
		}
	}
	return nil
}

// aggregate returns what the first stage makes of the partition's matches.
func (r *run) aggregate() ([]byte, error) {
	hits, err := r.hitsToAggregate()
	if err != nil {
		return nil, err
	}
	p, held := newPipeline(r.Request), 0
	content := contents{onGrowth: func(size int) error { return r.view.Hold(held + size) }}
	err = inBatches(hits, func(batch []row) error {
		content.chunk.Buf, content.size = content.chunk.Buf[:0], 0
		if err := r.fill(batch, &content); err != nil {
			return err
		}
		if err := p.add(batch); err != nil {
			return err
		}
		held = 2 * int(p.Size()) // with its encoding
		return r.view.Hold(held + content.size)
	})
	if err != nil {
		return nil, err
	}
	return p.AppendTo(nil), nil
}

// hitsToAggregate returns the matches. If the pipeline only counts them by values that the index has, it gets equal ones as one row.
func (r *run) hitsToAggregate() (iter.Seq[index.Hit], error) {
	if !r.Plan.OnlyCounts() {
		return r.matches.All(), nil
	}
	fields := make([]*schema.Field, len(r.Outputs))
	for i := range r.Outputs {
		o := &r.Outputs[i]
		f := o.Selector.Field
		isField := f != nil && !o.IsKey && !o.IsScore && o.Distance == nil
		if !isField || (!hasShape(f) && !r.isKnown(o, nil)) {
			return r.matches.All(), nil
		}
		fields[i] = f
	}
	return r.matches.Tally(fields)
}

func (j *Job) mergeAggregation(parts [][]byte, maxBytes int64) (*Result, error) {
	p := newPipeline(j.Request)
	if j.Request.Nearest != nil { // only now is it known which rows the pipeline gets
		rows, _, err := j.readRows(parts)
		if err == nil {
			err = p.add(rows)
		}
		if parts = nil; err != nil {
			return nil, err
		}
	}
	for _, part := range parts {
		if err := p.Merge(part, maxBytes); err != nil {
			return nil, err
		}
	}
	result, err := p.Finish(maxBytes)
	if j.isTyped {
		return &Result{Total: int(result.Total), TypedRows: result.Rows}, err
	}
	return &Result{Total: int(result.Total), Rows: encodeRows(result.Rows)}, err
}
