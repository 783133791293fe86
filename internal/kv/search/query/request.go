package query

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Request is a parsed FT.SEARCH or FT.AGGREGATE. It is immutable.
type Request struct {
	*Query
	// Timeout is 0 if the command sets none.
	Timeout time.Duration
	// Outputs lists the values that are needed of each result. OutputsAll adds all fields of its hash, or its whole document.
	Outputs    []Output
	OutputsAll bool
	WithScores bool

	// These are set for FT.SEARCH. Sort is nil for the default order.
	Offset, Limit int
	Sort          *Sort
	NoContent     bool

	// These are set for FT.AGGREGATE. Outputs are the plan's inputs. Cursor is nil without WITHCURSOR.
	Plan   *aggregate.Plan
	Cursor *Cursor
}

// Output is a value of a result. Unless it is the key, the score or a distance, Selector reads it from the record.
type Output struct {
	Name           string
	IsKey, IsScore bool
	Distance       *Distance
	Selector       record.Selector
	// These are set for an aggregation; see aggregate.Input.
	IsSortValue bool
	Values      aggregate.Values
}

// NeedsScores reports whether the results or their order depend on scores.
func (r *Request) NeedsScores() bool {
	return r.WithScores || r.Plan == nil && r.Sort == nil && r.Nearest == nil && r.Limit > 0 && len(r.Words) > 0
}

// NeedsStatistics reports whether those scores depend on other documents.
func (r *Request) NeedsStatistics() bool { return r.NeedsScores() && len(r.Words) > 0 }

// MaxTimeout is the longest that a command may take, and what TIMEOUT 0 stands for.
const MaxTimeout = 10 * time.Minute

// requestParser parses the options that both commands have.
type requestParser struct {
	*arguments.Reader
	definition *schema.Definition
	request    Request
	text       []byte
	options    Options
	// otherScorer names the scorer if that is not BM25.
	otherScorer string
}

func newRequestParser(d *schema.Definition, args [][]byte) *requestParser {
	p := &requestParser{Reader: arguments.NewReader(args), definition: d, options: Options{Dialect: 1}}
	p.text = p.Bytes()
	return p
}

func (p *requestParser) parseCommonOption(option string) {
	switch option {
	case "VERBATIM":
		p.options.Verbatim = true
	case "PARAMS":
		p.parseParams()
	case "DIALECT":
		if p.options.Dialect = p.Int(1, 4); p.options.Dialect > 2 {
			p.Refuse(fmt.Sprint("DIALECT ", p.options.Dialect), "use DIALECT 2")
		}
	case "TIMEOUT":
		if p.request.Timeout = time.Duration(p.Int(0, math.MaxInt32)) * time.Millisecond; p.request.Timeout == 0 {
			p.request.Timeout = MaxTimeout
		}
		p.request.Timeout = min(p.request.Timeout, MaxTimeout)
	case "SCORER":
		if p.otherScorer = ""; !p.Accept("BM25STD") && !p.Accept("BM25") {
			p.otherScorer = "SCORER " + arguments.Shown(p.Bytes())
		}
	case "LANGUAGE":
		schema.ParseLanguage(p.Reader)
	case "WITHCOUNT", "WITHOUTCOUNT": // every count is exact
	case "HIGHLIGHT", "SUMMARIZE", "EXPANDER", "EXPLAINSCORE", "PAYLOAD", "WITHPAYLOADS", "WITHSORTKEYS", "FORMAT":
		p.Refuse(option, "leave it out")
	default:
		p.Failf("Unknown argument `%s`", option)
	}
}

func (p *requestParser) parseParams() {
	list := p.List()
	if len(list)%2 != 0 {
		p.Failf("Parameters must be specified in PARAM VALUE pairs")
		return
	}
	if p.options.Params == nil {
		p.options.Params = make(map[string][]byte, len(list)/2)
	}
	for pair := range slices.Chunk(list, 2) {
		if _, exists := p.options.Params[string(pair[0])]; exists {
			p.Failf("Duplicate parameter `%s`", arguments.Shown(pair[0]))
		}
		p.options.Params[string(pair[0])] = pair[1]
	}
}

// parseQuery parses the text, once all options are known.
func (p *requestParser) parseQuery() (err error) {
	if p.Err() != nil {
		return p.Err()
	}
	p.request.Query, err = Parse(p.definition, p.text, p.options)
	return err
}

// finish returns the request. A scorer is refused only if it would matter, because redis-py names TFIDF in every aggregation.
func (p *requestParser) finish() (*Request, error) {
	if p.otherScorer != "" && p.request.NeedsScores() {
		p.Refuse(p.otherScorer, "use BM25STD")
	}
	if p.Err() != nil {
		return nil, p.Err()
	}
	request := p.request
	return &request, nil
}

// output returns the output for the name of a distance, a field or a part of the record.
func (p *requestParser) output(name string) Output {
	o := Output{Name: name, IsKey: name == "__key"}
	if i := slices.IndexFunc(p.request.Distances, func(d *Distance) bool { return d.Name == name }); i >= 0 {
		o.Distance = p.request.Distances[i]
		return o
	}
	var err error
	if o.Selector, err = record.Select(p.definition, name); err != nil {
		p.Failf("%w", err)
	}
	return o
}
