package query

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The limits of FT.SEARCH.
const (
	// MaxResults limits the offset and the count of LIMIT.
	MaxResults = 1_000_000
	maxReturn  = 4096
)

// Sort orders results by a field or by a distance.
type Sort struct {
	Field      *schema.Field
	Distance   *Distance
	Descending bool
}

type searchParser struct {
	*requestParser
	filters    []Node
	hasReturn  bool
	returned   [][]byte
	sortBy     string
	proximity  Proximity
	descending bool
}

// ParseSearch parses the arguments of FT.SEARCH that follow the name of the index. The result does not alias them.
func ParseSearch(d *schema.Definition, args [][]byte) (*Request, error) {
	return parseSearch(newRequestParser(d, args))
}

func parseSearch(common *requestParser) (*Request, error) {
	p := &searchParser{requestParser: common, proximity: Proximity{Slop: anySlop}}
	for p.request.Limit = 10; p.More(); {
		p.parseOption(p.Keyword())
	}
	p.options.Proximity = p.proximity.orNil()
	if err := p.parseQuery(); err != nil {
		return nil, err
	}
	if len(p.filters) > 0 {
		p.request.Root = &And{Children: append(p.filters, p.request.Root)}
	}
	p.resolveSort()
	p.resolveOutputs()
	return p.finish()
}

func (p *searchParser) parseOption(option string) {
	switch option {
	case "NOCONTENT":
		p.request.NoContent = true
	case "WITHSCORES":
		p.request.WithScores = true
	case "NOSTOPWORDS":
		p.options.NoStopWords = true
	case "INORDER":
		p.proximity.InOrder = true
	case "SLOP":
		p.proximity.Slop = slopLimit(p.Int(-1, math.MaxInt32))
	case "LIMIT":
		p.request.Offset, p.request.Limit = p.Int(0, MaxResults), p.Int(0, MaxResults)
	case "RETURN":
		if p.hasReturn, p.returned = true, append(p.returned, p.List()...); len(p.returned) > maxReturn {
			p.Failf("RETURN takes at most %d arguments: leave it out to get all fields", maxReturn)
		}
	case "SORTBY":
		if p.sortBy = string(p.Bytes()); !p.Accept("ASC") {
			p.descending = p.Accept("DESC")
		}
	case "INKEYS":
		keys := &Keys{}
		for _, name := range p.List() {
			keys.Names = append(keys.Names, bytes.Clone(name))
		}
		p.filters = append(p.filters, keys)
	case "INFIELDS":
		for _, name := range p.List() {
			if f := p.field(name, schema.Text); p.Err() == nil && !slices.Contains(p.options.Fields, f) {
				p.options.Fields = append(p.options.Fields, f)
			}
		}
	case "FILTER":
		f := p.field(p.Bytes(), schema.Numeric)
		p.addFilter(f, &Range{Field: f, Min: p.bound(math.Inf(1)), Max: p.bound(math.Inf(-1))})
	case "GEOFILTER":
		f, center := p.field(p.Bytes(), schema.Geo), record.Point{Longitude: p.Float(-180, 180), Latitude: p.Float(-90, 90)}
		circle, err := newCircle(f, center, p.Float(0, math.MaxFloat64), string(p.Bytes()))
		if p.addFilter(f, circle); err != nil {
			p.Failf("%w", err)
		}
	default:
		p.parseCommonOption(option)
	}
}

func (p *searchParser) addFilter(f *schema.Field, n Node) {
	if f.NoIndex {
		n = &Or{}
	}
	if p.filters = append(p.filters, n); len(p.filters) > schema.MaxFields {
		p.Failf("a search takes at most %d filters", schema.MaxFields)
	}
}

// field returns the field with a name and a type. After an error, it returns a placeholder.
func (p *searchParser) field(name []byte, t schema.Type) *schema.Field {
	f := p.definition.Field(string(name))
	if f == nil || f.Type != t {
		p.Failf("Unknown field '%s': the index has no %s field of that name", arguments.Shown(name), t)
		return &schema.Field{}
	}
	return f
}

// bound is like parser.parseBound, for an argument.
func (p *searchParser) bound(inward float64) float64 {
	text, isExclusive := bytes.CutPrefix(p.Bytes(), []byte("("))
	n, ok := arguments.ParseNumber(text)
	if !ok {
		p.Failf("Bad arguments for FILTER: '%s' is not a number", arguments.Shown(text))
	}
	if isExclusive {
		return exclusive(n, inward)
	}
	return n
}

func (p *searchParser) resolveSort() {
	if p.sortBy == "" {
		return
	}
	o := p.output(strings.TrimPrefix(p.sortBy, "@"))
	p.request.Sort = &Sort{Field: o.Selector.Field, Distance: o.Distance, Descending: p.descending}
	switch f := o.Selector.Field; {
	case f == nil && o.Distance == nil:
		p.Failf("Property `%s` not loaded nor in schema", arguments.Shown(p.sortBy))
	case f != nil && f.Type == schema.Vector:
		p.Failf("results cannot be sorted by the vector '%s': sort them by the distance of a KNN clause", arguments.Shown(f.Name))
	}
}

func (p *searchParser) resolveOutputs() {
	r := &p.request
	switch {
	case r.NoContent || p.hasReturn && len(p.returned) == 0:
		r.NoContent = true
	case !p.hasReturn:
		for _, d := range r.Distances {
			r.Outputs = append(r.Outputs, p.output(d.Name))
		}
		if r.OutputsAll = true; r.Sort != nil && r.Sort.Field != nil && p.definition.Kind == store.Document { // as in Redis
			r.Outputs = append(r.Outputs, p.output(r.Sort.Field.Name))
		}
	default:
		for list := arguments.NewReader(p.returned); list.More(); {
			o := p.output(string(list.Bytes()))
			if list.Accept("AS") {
				if !list.More() {
					p.Failf("RETURN path AS name - must be accompanied with NAME")
				}
				o.Name = string(list.Bytes())
			}
			if !slices.ContainsFunc(r.Outputs, func(other Output) bool { return other.Name == o.Name }) {
				r.Outputs = append(r.Outputs, o)
			}
		}
	}
}
