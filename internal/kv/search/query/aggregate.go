package query

import (
	"math"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Cursor has the options of WITHCURSOR.
type Cursor struct {
	Count   int
	MaxIdle time.Duration
}

// The defaults of a cursor. The idle time is also the longest.
const (
	defaultCursorCount = 1000
	MaxCursorIdle      = 5 * time.Minute
)

const scoreProperty = "__score"

// ParseAggregate parses the arguments of FT.AGGREGATE that follow the name of the index. The result does not alias them.
func ParseAggregate(d *schema.Definition, args [][]byte) (*Request, error) {
	return parseAggregate(newRequestParser(d, args))
}

func parseAggregate(p *requestParser) (*Request, error) {
	steps := aggregate.NewParser(aggregate.Config{
		IsField:       func(name string) bool { return p.definition.Field(name) != nil },
		UsesSortValue: p.usesSortValue, HasSeveralValues: p.hasSeveralValues,
		Parameter: func(name string) ([]byte, bool) {
			value, exists := p.options.Params[name]
			return value, exists
		},
	})
	for p.More() {
		switch n, err := steps.Step(p.Rest()); {
		case err != nil:
			return nil, err
		case n > 0:
			p.Skip(n)
		case p.Accept("ADDSCORES"):
			p.request.WithScores = true
		case p.Accept("WITHCURSOR"):
			p.parseCursor()
		default:
			p.parseCommonOption(p.Keyword())
		}
	}
	if err := p.parseQuery(); err != nil {
		return nil, err
	}
	if err := p.finishPlan(steps); err != nil {
		return nil, err
	}
	return p.finish()
}

// usesSortValue follows Redis, where steps read a SORTABLE field from the index unless it is loaded. For a hash, that differs from the
// stored value in its case. For a document, it differs in being the first element of an array.
func (p *requestParser) usesSortValue(name string, afterLoadAll bool) bool {
	f := p.definition.Field(name)
	switch {
	case f == nil || f.Type == schema.Geo || f.Type == schema.Vector:
		return false
	case p.definition.IsOfHashes():
		isLoaded := afterLoadAll && f.Name == f.Identifier
		return f.Type != schema.Numeric && !f.KeepsCase && !isLoaded
	case p.options.IsTyped: // an array of numbers is of no use to a step as text
		return f.Type == schema.Numeric
	}
	return f.Sortable
}

// hasSeveralValues is false for FT.AGGREGATE, because Redis groups by one value of each document.
func (p *requestParser) hasSeveralValues(name string) bool {
	f := p.definition.Field(name)
	switch {
	case !p.options.IsTyped:
		return false
	case p.definition.IsOfHashes():
		return f != nil && f.Type == schema.Tag
	}
	return f != nil || strings.HasPrefix(name, "$")
}

func (p *requestParser) parseCursor() {
	c := &Cursor{Count: defaultCursorCount, MaxIdle: MaxCursorIdle}
	for p.request.Cursor = c; ; {
		switch {
		case p.Accept("COUNT"):
			c.Count = p.Int(1, math.MaxInt32)
		case p.Accept("MAXIDLE"):
			c.MaxIdle = min(time.Duration(p.Int(1, math.MaxInt32))*time.Millisecond, MaxCursorIdle)
		default:
			return
		}
	}
}

func (p *requestParser) finishPlan(steps *aggregate.Parser) (err error) {
	r := &p.request
	var computed []string
	if r.WithScores {
		computed = append(computed, scoreProperty)
	}
	for _, d := range r.Distances {
		computed = append(computed, d.Name)
	}
	if r.Plan, err = steps.Finish(computed); err != nil {
		return err
	}
	for _, input := range r.Plan.Inputs() {
		o := p.output(input.Name)
		o.IsScore = r.WithScores && input.Name == scoreProperty
		o.IsSortValue, o.Values = input.IsSortValue, input.Values
		r.Outputs = append(r.Outputs, o)
	}
	r.OutputsAll = r.Plan.LoadsAll()
	return nil
}
