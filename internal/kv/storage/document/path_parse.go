package document

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ParsePath parses a JSONPath or a legacy path. The result does not alias src.
func ParsePath(src []byte) (Path, error) { return parsePath(src, nil) }

func parsePath(src []byte, work *Work) (Path, error) {
	if len(src) == 1 && (src[0] == '$' || src[0] == '.') {
		return Path{IsLegacy: src[0] == '.'}, nil
	}
	p := pathParser{src: src, work: work}
	var path Path
	switch {
	case len(src) == 0:
		p.fail("it is empty; use $ for the whole document")
	case len(src) > MaxPathBytes:
		p.fail(fmt.Sprintf("it is longer than %d KiB", MaxPathBytes>>10))
	case !utf8.Valid(src):
		p.fail("it is not UTF-8")
	case src[0] == '$' && (src[1] == '.' || src[1] == '['):
		p.i++
	case src[0] == '.' || src[0] == '[':
		path.IsLegacy = true
	default:
		path = Path{IsLegacy: true, segments: []segment{{selectors: p.shorthand()}}}
	}
	if path.segments = p.segments(path.segments); p.i < len(src) {
		p.fail(`expected '.' or '['; write a name with special characters as ["name"]`)
	}
	if p.err != nil {
		return Path{}, p.err
	}
	path.operands = p.operandCount
	return path, nil
}

// pathParser reads src from offset i on. After a failure it is at the end, so its callers need not check for errors.
type pathParser struct {
	src     []byte
	i       int
	nesting int // of filters and parentheses
	err     error
	work    *Work

	operands     map[string]*operand // the paths in the current filter, by their spelling
	operandCount int                 // in all filters
}

func (p *pathParser) fail(problem string) {
	if p.err == nil {
		p.err = &SyntaxError{Input: "path", Offset: p.i, Problem: problem}
	}
	p.i = len(p.src)
}

// peek returns the next byte, or 0 at the end.
func (p *pathParser) peek() byte {
	if p.i < len(p.src) {
		return p.src[p.i]
	}
	return 0
}

// take consumes a token if it is next.
func (p *pathParser) take(token string) bool {
	isNext := bytes.HasPrefix(p.src[p.i:], []byte(token))
	if isNext {
		p.i += len(token)
	}
	return isNext
}

func (p *pathParser) skipSpace() {
	for isSpace(p.peek()) {
		p.i++
	}
}

// takeSpaced is like take, and skips the whitespace on both sides.
func (p *pathParser) takeSpaced(token string) bool {
	p.skipSpace()
	defer p.skipSpace()
	return p.take(token)
}

func (p *pathParser) segments(segments []segment) []segment {
	for {
		var s segment
		s.descends = p.take("..")
		switch hasDot := s.descends || p.take("."); {
		case p.take("["):
			s.selectors = p.bracketed()
		case hasDot:
			s.selectors = p.shorthand()
		default:
			return segments
		}
		segments = append(segments, s)
	}
}

// shorthand parses the wildcard or the name after a dot.
func (p *pathParser) shorthand() []selector {
	if p.take("*") {
		return []selector{{kind: byWildcard}}
	}
	ends := `.[]*"'`
	if p.nesting > 0 {
		ends += "(),=!<>&|"
	}
	start := p.i
	for p.peek() > ' ' && strings.IndexByte(ends, p.peek()) < 0 {
		p.i++
	}
	if p.i == start {
		p.fail("expected a name or '*'")
	}
	return []selector{named(p.src[start:p.i])}
}

func named(name []byte) selector {
	return selector{kind: byName, label: append(AppendQuoted(make([]byte, 0, len(name)+len(`"":`)), name), ':')}
}

func (p *pathParser) bracketed() (selectors []selector) {
	p.skipSpace()
	for more := true; more; more = p.takeSpaced(",") {
		selectors = append(selectors, p.selector())
	}
	if !p.take("]") {
		p.fail("expected ',' or ']'")
	}
	return selectors
}

func (p *pathParser) selector() selector {
	switch {
	case p.take("*"):
		return selector{kind: byWildcard}
	case p.take("?"):
		return selector{kind: byFilter, filter: p.filter()}
	case isQuote(p.peek()):
		return named(p.quoted())
	}
	start, hasStart := p.index()
	if !p.takeSpaced(":") {
		if !hasStart {
			p.fail("expected an index, a slice, a name in quotes, '*' or '?'")
		}
		return selector{kind: byIndex, index: start}
	}
	s := &slice{start: start, hasStart: hasStart, step: 1}
	if s.end, s.hasEnd = p.index(); p.takeSpaced(":") {
		if step, ok := p.index(); ok {
			s.step = step
		}
	}
	return selector{kind: bySlice, slice: s}
}

// index parses an optional integer. One that is beyond the end of any array is clamped, so that arithmetic cannot overflow.
func (p *pathParser) index() (n int, ok bool) {
	start := p.i
	if !p.take("-") && !isDigit(p.peek()) {
		return 0, false
	}
	if !isDigit(p.peek()) {
		p.fail("expected a digit")
	}
	for isDigit(p.peek()) {
		p.i++
	}
	n, _ = strconv.Atoi(string(p.src[start:p.i])) // the nearest int if it is out of range
	return min(max(n, -MaxBytes), MaxBytes), true
}

func isQuote(c byte) bool { return c == '"' || c == '\'' }

// quoted parses a string in single or double quotes. A backslash that starts no escape sequence of JSON stands for itself, as in the
// regular expression "\d+".
func (p *pathParser) quoted() (content []byte) {
	quote := p.peek()
	for p.i++; p.peek() != quote; {
		if p.i == len(p.src) {
			p.fail("the string has no closing quote")
			return nil
		}
		r, size := utf8.DecodeRune(p.src[p.i:])
		if p.take(`\'`) {
			r, size = '\'', 0
		} else if r == '\\' {
			if escaped, n := decodeEscape(p.src[p.i:]); n > 0 {
				r, size = escaped, n
			}
		}
		content, p.i = utf8.AppendRune(content, r), p.i+size
	}
	p.i++
	return content
}
