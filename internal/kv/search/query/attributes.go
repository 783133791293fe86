package query

import (
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

// acceptAttributes consumes the => and the brace that open attributes.
func (p *parser) acceptAttributes() bool {
	from := p.at
	if p.accept("=>") && p.accept("{") {
		return true
	}
	if p.err == nil {
		p.at = from
	}
	return false
}

// eachAttribute parses "$name: value; ... }". parseValue gets the name in lower case, and returns false if it does not apply.
func (p *parser) eachAttribute(parseValue func(name string) bool) {
	for p.err == nil && !p.accept("}") {
		p.expect("$")
		name := strings.ToLower(arguments.Shown(p.word()))
		if p.expect(":"); !parseValue(name) {
			p.failf("the attribute $%s is not supported on this clause: leave it out", name)
		}
		p.accept(";")
	}
}

// parseAttributes returns n with the attributes that follow. n may be nil.
func (p *parser) parseAttributes(n Node) Node {
	weight := 1.0
	p.eachAttribute(func(name string) bool {
		switch name {
		case "weight":
			if weight = p.number(); weight < 0 || math.IsInf(weight, 0) {
				p.failf("Invalid value for $weight: it must be finite and not negative")
			}
		case "slop":
			slop := p.integer("$slop", -1, math.MaxInt32)
			setProximity(n, func(x *Proximity) { x.Slop = slopLimit(slop) })
		case "inorder":
			inOrder := p.boolean()
			setProximity(n, func(x *Proximity) { x.InOrder = inOrder })
		case "phonetic":
			return !p.boolean()
		default:
			within, isRange := n.(*VectorRange)
			return isRange && p.parseVectorOption(within.Distance, name)
		}
		return true
	})
	if n == nil || weight == 1 {
		return n
	}
	return &Weighted{Child: n, Weight: weight}
}

// anySlop is the Proximity.Slop that sets no limit.
const anySlop = math.MaxInt32

// slopLimit converts a client's slop, of which -1 sets no limit.
func slopLimit(slop int) int {
	if slop < 0 {
		return anySlop
	}
	return slop
}

// setProximity changes the proximity of n if that is an intersection. Other clauses have no words to keep together.
func setProximity(n Node, change func(*Proximity)) {
	if weighted, ok := n.(*Weighted); ok {
		setProximity(weighted.Child, change)
	}
	and, ok := n.(*And)
	if !ok {
		return
	}
	x := Proximity{Slop: anySlop}
	if and.Proximity != nil {
		x = *and.Proximity
	}
	change(&x)
	and.Proximity = x.orNil()
}

// orNil returns nil if x allows words in any order and at any distance.
func (x Proximity) orNil() *Proximity {
	if x == (Proximity{Slop: anySlop}) {
		return nil
	}
	return &x
}

func (p *parser) integer(name string, least, most int) int {
	n := p.number()
	if n != math.Trunc(n) || n < float64(least) || n > float64(most) {
		p.failf("Invalid value for %s: it must be an integer from %d to %d", name, least, most)
		return least
	}
	return int(n)
}

func (p *parser) boolean() bool {
	value := strings.ToLower(string(p.value()))
	if !slices.Contains([]string{"true", "false", "1", "0"}, value) {
		p.syntaxError("expected true or false")
	}
	return value == "true" || value == "1"
}
