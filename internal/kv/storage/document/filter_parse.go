package document

import (
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/storage/unicode15"
)

// maxNesting limits the nesting of filters and parentheses.
const maxNesting = 64

// comparisons lists each operator before those that it starts with.
var comparisons = [...]operator{equal, notEqual, lessOrEqual, greaterOrEqual, less, greater, matchesPattern}

// filter parses what follows a question mark. It shares no operand with a filter around it, which may be using the operand's values.
func (p *pathParser) filter() *condition {
	outer := p.operands
	p.operands = map[string]*operand{}
	defer func() { p.operands = outer }()
	return p.nestedCondition()
}

// nestedCondition parses a filter, or what follows an opening parenthesis.
func (p *pathParser) nestedCondition() *condition {
	if p.nesting == maxNesting {
		p.fail(fmt.Sprintf("filters and parentheses are nested more than %d levels deep", maxNesting))
		return nil
	}
	p.nesting++
	defer func() { p.nesting-- }()
	p.skipSpace()
	return p.joined(or, func() *condition { return p.joined(and, p.term) })
}

// joined parses one or more terms with an operator between them.
func (p *pathParser) joined(op operator, term func() *condition) *condition {
	terms := []*condition{term()}
	for p.takeSpaced(string(op)) {
		terms = append(terms, term())
	}
	if len(terms) == 1 {
		return terms[0]
	}
	return &condition{op: op, terms: terms}
}

func (p *pathParser) term() *condition {
	if p.takeSpaced(string(not)) {
		return &condition{op: not, terms: []*condition{p.positiveTerm()}}
	}
	return p.positiveTerm()
}

func (p *pathParser) positiveTerm() *condition {
	if p.take("(") {
		c := p.nestedCondition()
		if !p.takeSpaced(")") {
			p.fail("expected an operator or ')'")
		}
		return c
	}
	c := &condition{op: exists, left: p.operand()}
	for _, op := range comparisons {
		if p.takeSpaced(string(op)) {
			start := p.i
			if c.op, c.right = op, p.operand(); op == matchesPattern && c.right.constant != nil && p.err == nil {
				p.checkPattern(c.right.constant[0], start)
			}
			return c
		}
	}
	if c.left.constant != nil {
		p.fail("expected one of == != < <= > >= =~")
	}
	return c
}

func (p *pathParser) checkPattern(pattern comparand, start int) {
	if pattern.kind != String {
		return // it matches nothing
	}
	if err := p.work.Add(compileSteps*min(len(pattern.text), maxPatternBytes) + classesWork(pattern.text)); err != nil {
		p.err, p.i = err, len(p.src)
		return
	}
	if len(pattern.text) > maxPatternBytes || unicode15.Check(string(pattern.text)) != nil {
		p.i = start
		p.fail(fmt.Sprintf("expected a regular expression in the syntax of RE2, of at most %d bytes", maxPatternBytes))
	}
}

func (p *pathParser) operand() *operand {
	start := p.i
	switch {
	case p.take("@"), p.take("$"):
		return p.pathOperand(start)
	case isQuote(p.peek()):
		return constantOf(Small(AppendQuoted(nil, p.quoted())).Root())
	}
	for isDigit(p.peek()) || strings.IndexByte("+-.Eaeflnrstu", p.peek()) >= 0 {
		p.i++
	}
	l, err := Parse(append([]byte(nil), p.src[start:p.i]...), nil)
	if err != nil {
		p.i = start
		p.fail("expected a path that starts with @ or $, a string in quotes, a number, true, false or null")
		return &operand{}
	}
	return constantOf(l.Value())
}

// pathOperand parses the rest of a path whose @ or $ is at start.
func (p *pathParser) pathOperand(start int) *operand {
	segments := p.segments(nil)
	spelling := string(p.src[start:p.i])
	if p.operands[spelling] == nil {
		p.operands[spelling] = &operand{segments: segments, isAbsolute: p.src[start] == '$', index: p.operandCount}
		p.operandCount++
	}
	return p.operands[spelling]
}
