package aggregate

import (
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate/expression"
)

// Partial holds what the first stage of a plan has collected from some of the documents.
// It is not safe for concurrent use. It must be discarded after an error, and after Finish.
type Partial struct {
	plan  *Plan
	first *runner
}

// collector is the end of a stage. Collectors copy what they keep of their arguments.
type collector interface {
	add(r *record) error
	size() int64
	appendTo(dst []byte) []byte
	merge(d *decoder)
	// finish returns the output in order, and the number of rows that it would have without a window.
	finish() (rows []record, total int64)
}

// runner runs one stage.
type runner struct {
	collector
	steps     []rowStep
	evaluator expression.Evaluator
	current   record
}

func newRunner(s *stage) *runner {
	r := &runner{steps: s.steps, current: record{values: make([]Value, s.layout.width)}}
	if s.grouping != nil {
		r.collector = newGrouper(s.grouping)
	} else {
		r.collector = &sorter{order: s.order, window: s.window, width: s.layout.width}
	}
	return r
}

// push runs the stage on the current record.
func (r *runner) push() error {
	r.evaluator.Start(r.current.values)
	for _, step := range r.steps {
		switch v, err := r.evaluator.Evaluate(step.expression); {
		case err != nil:
			return err
		case !step.filters:
			r.current.values[step.slot] = v
		case !v.IsTrue():
			return nil
		}
	}
	return r.add(&r.current)
}

// NewPartial returns a Partial without documents.
func (p *Plan) NewPartial() *Partial { return &Partial{plan: p, first: newRunner(p.stages[0])} }

// Add adds a document. The caller may reuse the row and its bytes afterwards.
func (a *Partial) Add(r *Row) error {
	if len(r.Values) != len(a.plan.inputs) {
		return fmt.Errorf("a row has %d values for %d inputs", len(r.Values), len(a.plan.inputs))
	}
	current := &a.first.current
	current.rank, current.key = r.Rank, String(r.Key).Text()
	current.others = r.Others
	for i, slot := range a.plan.inputSlots {
		current.values[slot] = r.Values[i]
	}
	if a.plan.loadsAll {
		current.all = r.All
	}
	return a.first.push()
}

// Size returns the approximate number of bytes that the Partial holds. It takes constant time.
func (a *Partial) Size() int64 { return a.first.size() }

// Finish runs the remaining steps. It returns ErrTooLarge if the rows that one step holds, or the result, exceed about
// maxBytes. A step's input is held at the same time. Zero means no limit.
func (a *Partial) Finish(maxBytes int64) (Result, error) {
	if maxBytes == 0 {
		maxBytes = math.MaxInt64
	}
	rows, total := a.first.finish()
	for _, s := range a.plan.stages[1:] {
		r := newRunner(s)
		for i := range rows {
			r.current.rank, r.current.all = float64(i), rows[i].all
			copy(r.current.values, rows[i].values)
			rows[i] = record{}
			if err := r.push(); err != nil {
				return Result{}, err
			}
			if r.size() > maxBytes {
				return Result{}, ErrTooLarge
			}
		}
		var produced int64
		if rows, produced = r.finish(); s.grouping != nil || hasFilter(s.steps) {
			total = produced
		}
	}
	result := Result{Total: total, Rows: make([][]Field, len(rows))}
	for i := range rows {
		result.Rows[i], rows[i] = a.plan.output.fields(&rows[i]), record{}
		if maxBytes -= sizeOfFields(result.Rows[i]); maxBytes < 0 {
			return Result{}, ErrTooLarge
		}
	}
	return result, nil
}

// fields returns a row of the reply: the properties, and then the fields of LOAD * that have other names.
func (l *layout) fields(r *record) []Field {
	fields := make([]Field, 0, len(l.names)+len(r.all))
	for _, name := range l.names {
		if v := r.values[l.slots[name]]; v.Kind() != KindMissing {
			fields = append(fields, Field{name, v})
		}
	}
	for _, f := range r.all {
		if _, hidden := l.slots[f.Name]; !hidden && f.Value.Kind() != KindMissing {
			fields = append(fields, f)
		}
	}
	return fields
}
