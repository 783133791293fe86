package query

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// This file parses the clauses that name a field.

// parseFieldName parses the name that follows an @. After an error, it returns a placeholder.
func (p *parser) parseFieldName() *schema.Field {
	p.skipSpace()
	from := p.at
	name := text.AppendUnescaped(nil, p.until(spaces+":|=!<>)]"))
	f := p.definition.Field(string(name))
	if f == nil {
		p.failf("Unknown field at offset %d near %s", max(from-1, 0), arguments.Shown(name))
		return &schema.Field{}
	}
	return f
}

func (p *parser) requireType(f *schema.Field, t schema.Type) {
	if f.Type != t {
		p.failf("Expected a %s field at offset %d near %s, which is a %s field", t, p.at, arguments.Shown(f.Name), f.Type)
	}
}

func (p *parser) parseFieldClause() Node {
	p.expect("@")
	fields := []*schema.Field{p.parseFieldName()}
	for p.accept("|") {
		p.countClause()
		p.accept("@")
		if f := p.parseFieldName(); !slices.Contains(fields, f) {
			fields = append(fields, f)
		}
	}
	f := fields[0]
	var n Node
	switch hasColon := p.accept(":"); {
	case len(fields) > 1 && hasColon, hasColon && !p.sees("{") && !p.sees("["):
		return p.parseWordsIn(fields)
	case !hasColon:
		n = p.parseComparison(f)
	case p.accept("{"):
		n = p.parseTags(f)
	case p.accept("["):
		n = p.parseBrackets(f)
		p.expect("]")
	}
	if _, isRange := n.(*VectorRange); f.NoIndex && !isRange {
		return &Or{}
	}
	return n
}

func (p *parser) parseWordsIn(fields []*schema.Field) Node {
	for _, f := range fields {
		p.requireType(f, schema.Text)
	}
	if p.err != nil {
		return nil
	}
	defer func(outer []*schema.Field) { p.scope = outer }(p.scope)
	if p.scope = p.searchable(fields); p.Dialect == 1 {
		return p.parseUnion(p.parseUnary)
	}
	return p.parseUnary()
}

// parseMissing parses what follows "ismissing(".
func (p *parser) parseMissing() Node {
	p.expect("@")
	f := p.parseFieldName()
	if p.expect(")"); !f.IndexMissing {
		p.failf("'ismissing' requires field '%s' to be defined with 'INDEXMISSING'", arguments.Shown(f.Name))
	}
	return &Missing{Field: f}
}

// parseTags parses what follows an opening brace. Unlike Redis, it needs no escapes for punctuation that has no meaning there.
func (p *parser) parseTags(f *schema.Field) Node {
	p.requireType(f, schema.Tag)
	tags, alternatives := &Tags{Field: f}, []Node{}
	for more := true; more; more = p.accept("|") {
		p.countClause()
		pattern := p.parseTag()
		if !f.CaseSensitive {
			pattern.Text = text.AppendLower(nil, pattern.Text)
		}
		if len(pattern.Text) == 0 && !pattern.AnyStart {
			alternatives = append(alternatives, p.emptyValue(f))
		} else {
			tags.Patterns = append(tags.Patterns, pattern)
		}
	}
	p.expect("}")
	alternatives = append(alternatives, tags)
	return combine(alternatives, &Or{Children: alternatives})
}

func (p *parser) parseTag() (pattern Pattern) {
	pattern.AnyStart = p.accept("*")
	switch c := p.peek(0); {
	case p.seesParameter():
		pattern.Text = bytes.Clone(p.parameter())
	case c == '"', c == '\'' && p.isQuotedTag():
		p.at++
		pattern.Text = text.AppendUnescaped(nil, p.until(string(c)))
		p.expect(string(c))
	case p.sees("w'"):
		p.failf("w'...' patterns are not supported: put * at the start or the end of a tag")
	default:
		if pattern.Text = text.AppendUnescaped(nil, trimEnd(p.until("|}*"))); len(pattern.Text) == 0 && !pattern.AnyStart {
			p.syntaxError("expected a tag")
		}
	}
	pattern.AnyEnd = p.acceptAdjacent('*')
	return pattern
}

// isQuotedTag tells a tag in single quotes from one that only starts with an apostrophe.
func (p *parser) isQuotedTag() bool {
	ahead := p.scanner
	ahead.at++
	ahead.until("'}")
	return ahead.peek(0) == '\''
}

// trimEnd removes the spaces at the end of a tag that are not escaped.
func trimEnd(tag []byte) []byte {
	trimmed := bytes.TrimRight(tag, spaces)
	if backslashes := len(trimmed) - len(bytes.TrimRight(trimmed, `\`)); backslashes%2 == 1 {
		return tag[:min(len(trimmed)+1, len(tag))]
	}
	return trimmed
}

// parseBrackets parses what is between the brackets after a field.
func (p *parser) parseBrackets(f *schema.Field) Node {
	switch {
	case p.accept("VECTOR_RANGE"):
		radius := p.number()
		if radius < 0 {
			p.failf("the radius of VECTOR_RANGE must not be negative")
		}
		return &VectorRange{Radius: radius, Distance: p.parseVector(f)}
	case f.Type == schema.Geo:
		center := record.Point{Longitude: p.number(), Latitude: p.number()}
		radius := p.number()
		circle, err := newCircle(f, center, radius, string(p.value()))
		if err != nil {
			p.failf("%w", err)
		}
		return circle
	}
	p.requireType(f, schema.Numeric)
	r := &Range{Field: f, Min: p.parseBound(math.Inf(1))}
	if p.accept(","); p.sees("]") {
		r.Max = r.Min
	} else {
		r.Max = p.parseBound(math.Inf(-1))
	}
	return r
}

// parseBound parses one end of a range. inward is the infinity in the direction of the other end.
func (p *parser) parseBound(inward float64) float64 {
	if p.accept("(") {
		return exclusive(p.number(), inward)
	}
	return p.number()
}

// exclusive returns the inclusive bound that is equivalent to an exclusive one. It is NaN if no number is beyond that.
func exclusive(bound, inward float64) float64 {
	if bound == inward {
		return math.NaN()
	}
	return math.Nextafter(bound, inward)
}

// parseComparison parses the other spelling of a range, as in @price>=10.
func (p *parser) parseComparison(f *schema.Field) Node {
	r := &Range{Field: f, Min: math.Inf(-1), Max: math.Inf(1)}
	var n Node = r
	switch {
	case p.accept(">="):
		r.Min = p.number()
	case p.accept("<="):
		r.Max = p.number()
	case p.accept(">"):
		r.Min = exclusive(p.number(), r.Max)
	case p.accept("<"):
		r.Max = exclusive(p.number(), r.Min)
	case p.accept("!="):
		n = &Not{Child: r}
		fallthrough
	case p.accept("=="):
		r.Min = p.number()
		r.Max = r.Min
	default:
		p.syntaxError("expected : after the field")
	}
	p.requireType(f, schema.Numeric)
	return n
}

var metersPerUnit = map[string]float64{"m": 1, "km": 1000, "mi": 1609.34, "ft": 0.3048}

func newCircle(f *schema.Field, center record.Point, radius float64, unit string) (*Circle, error) {
	c := &Circle{Field: f, Center: center, Meters: radius * metersPerUnit[strings.ToLower(unit)]}
	if !(c.Meters > 0) {
		return c, fmt.Errorf("a geo filter needs a positive radius in m, km, mi or ft, not '%g %s'", radius, arguments.Shown(unit))
	}
	return c, center.Check()
}
