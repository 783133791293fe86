package expression

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Scope resolves the names in an expression.
type Scope interface {
	// Property returns the index of @name in a row.
	Property(name string) (int, error)
	// Parameter returns the value of $name.
	Parameter(name string) (Value, error)
}

// Parse parses an expression. It resolves properties in the order in which they appear.
func Parse(source string, scope Scope) (Expression, error) {
	if len(source) > MaxLength {
		return Expression{}, fmt.Errorf("an expression has %d bytes, and the limit is %d", len(source), MaxLength)
	}
	p := parser{source: source, scope: scope}
	root, err := p.expression(0)
	if err == nil && p.peek() != "" {
		err = p.expected("an operator")
	}
	return Expression{root}, err
}

type parser struct {
	source string
	offset int
	depth  int
	scope  Scope
}

// peek skips white space and returns the rest of the source.
func (p *parser) peek() string {
	rest := strings.TrimLeft(p.source[p.offset:], " \t\r\n")
	p.offset = len(p.source) - len(rest)
	return rest
}

func (p *parser) accept(token string) bool {
	found := strings.HasPrefix(p.peek(), token)
	if found {
		p.offset += len(token)
	}
	return found
}

func (p *parser) expected(what string) error {
	return p.syntaxError(fmt.Sprintf("near %.20q: expected %s", p.peek(), what))
}

func (p *parser) syntaxError(detail string) error {
	return fmt.Errorf("Syntax error at offset %d %s", p.offset, detail) //nolint:staticcheck // clients look for this prefix
}

// expression parses operands that are joined by operators of at least the given precedence.
func (p *parser) expression(precedence int) (node, error) {
	if p.depth++; p.depth > MaxDepth {
		return nil, fmt.Errorf("an expression is nested more than %d levels deep", MaxDepth)
	}
	defer func() { p.depth-- }()
	left, err := p.operand()
	if err != nil {
		return nil, err
	}
	for {
		op := operatorAt(p.peek())
		if op == nil || op.precedence < precedence {
			return left, nil
		}
		p.offset += len(op.token)
		right, err := p.expression(min(op.precedence+1, precedencePower))
		if err != nil {
			return nil, err
		}
		left = op.join(left, right)
	}
}

func (p *parser) operand() (node, error) {
	switch rest := p.peek(); {
	case rest == "":
		return nil, p.expected("a value")
	case p.accept("("):
		inner, err := p.expression(0)
		if err == nil && !p.accept(")") {
			err = p.expected("')'")
		}
		return inner, err
	case p.accept("!"):
		inner, err := p.expression(precedenceComparison)
		return not(inner), err
	case rest[0] == '+' || rest[0] == '-':
		p.offset++
		inner, err := p.expression(precedenceSign)
		return operatorAt(rest).join(constant(Number(0)), inner), err
	case rest[0] == '@' || rest[0] == '$':
		return p.reference()
	case rest[0] == '"' || rest[0] == '\'':
		return p.quoted()
	case isDigit(rest[0]) || rest[0] == '.':
		return p.number()
	default:
		return p.word()
	}
}

func (p *parser) reference() (node, error) {
	sigil := p.source[p.offset]
	p.offset++
	name := p.name()
	switch {
	case name == "":
		return nil, p.expected("a name")
	case sigil == '$':
		value, err := p.scope.Parameter(name)
		return constant(value), err
	default:
		index, err := p.scope.Property(name)
		return property(index), err
	}
}

// name reads a name, which may be empty. It can be a simple JSON path, and a backslash makes any character part of it.
func (p *parser) name() string {
	var name []byte
	for ; p.offset < len(p.source); p.offset++ {
		c := p.source[p.offset]
		if c == '\\' && p.offset+1 < len(p.source) {
			p.offset++
		} else if !isAlphanumeric(c) && c != '_' && c != '.' && c != '$' {
			break
		}
		name = append(name, p.source[p.offset])
	}
	return string(name)
}

// quoted reads a string. A backslash escapes punctuation and spaces, and is an ordinary character before a letter or digit.
func (p *parser) quoted() (node, error) {
	quote := p.source[p.offset]
	var text []byte
	for i := p.offset + 1; i < len(p.source); i++ {
		switch c := p.source[i]; {
		case c == quote:
			p.offset = i + 1
			return constant(String(text)), nil
		case c == '\\' && i+1 < len(p.source) && !isAlphanumeric(p.source[i+1]):
			i++
		}
		text = append(text, p.source[i])
	}
	return nil, p.expected("a closing quote")
}

func (p *parser) number() (node, error) {
	rest, n := p.peek(), 1
	for ; n < len(rest); n++ {
		c := rest[n]
		signsExponent := (c == '+' || c == '-') && (rest[n-1] == 'e' || rest[n-1] == 'E')
		if !isDigit(c) && c != '.' && c != 'e' && c != 'E' && !signsExponent {
			break
		}
	}
	x, err := strconv.ParseFloat(rest[:n], 64)
	if err != nil {
		return nil, p.expected("a number")
	}
	p.offset += n
	return constant(Number(x)), nil
}

// word reads a call or a named constant.
func (p *parser) word() (node, error) {
	start := p.offset
	switch name := p.name(); {
	case name != "" && p.accept("("):
		return p.call(name)
	case strings.EqualFold(name, "inf"):
		return constant(Number(math.Inf(1))), nil
	case strings.EqualFold(name, "null"):
		return constant(Null()), nil
	default:
		p.offset = start
		return nil, p.expected("a number, a quoted string, a @property or a function call")
	}
}

func (p *parser) call(name string) (node, error) {
	f, err := findFunction(name)
	if err != nil {
		return nil, err
	}
	var args []node
	for !p.accept(")") {
		if len(args) > 0 && !p.accept(",") {
			return nil, p.expected("',' or ')'")
		}
		arg, err := p.expression(0)
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
	}
	return f.bind(args)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// isAlphanumeric counts all characters outside ASCII as letters.
func isAlphanumeric(c byte) bool {
	return isDigit(c) || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || c >= 0x80
}
