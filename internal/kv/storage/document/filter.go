package document

import (
	"bytes"
	"slices"
)

// operator is the spelling of a filter's operator.
type operator string

const (
	exists operator = ""
	not    operator = "!"
	and    operator = "&&"
	or     operator = "||"

	equal          operator = "=="
	notEqual       operator = "!="
	less           operator = "<"
	lessOrEqual    operator = "<="
	greater        operator = ">"
	greaterOrEqual operator = ">="
	matchesPattern operator = "=~"
)

// condition is a filter or a part of one.
type condition struct {
	op          operator
	terms       []*condition // of not, and, or
	left, right *operand     // of the others; exists has only left
}

// operand is a constant, or a path that starts at the root or at the entry that the filter tests.
type operand struct {
	constant   []Value // one value, or nil for a path
	isAbsolute bool
	segments   []segment
}

// test evaluates a condition for an entry. The result is meaningless if the search has failed.
func (s *Search) test(c *condition, entry Value) bool {
	if !s.charge(0) {
		return false
	}
	switch c.op {
	case not:
		return !s.test(c.terms[0], entry)
	case and:
		return !slices.ContainsFunc(c.terms, func(term *condition) bool { return !s.test(term, entry) })
	case or:
		return slices.ContainsFunc(c.terms, func(term *condition) bool { return s.test(term, entry) })
	case exists:
		return len(s.valuesOf(c.left, entry)) > 0
	}
	rights := s.valuesOf(c.right, entry)
	for _, left := range s.valuesOf(c.left, entry) {
		for _, right := range rights {
			if !s.charge(left.Size()+right.Size()) || s.compare(c.op, left, right) {
				return true
			}
		}
		if len(rights) == 0 {
			break
		}
	}
	return false
}

func (s *Search) valuesOf(o *operand, entry Value) []Value {
	switch {
	case o.constant != nil:
		return o.constant
	case !o.isAbsolute:
		return s.collect(nil, entry, o.segments)
	case s.absolute == nil:
		s.absolute = map[*operand][]Value{}
	}
	values, isKnown := s.absolute[o]
	if !isKnown {
		values = s.collect(nil, s.text.Root(), o.segments)
		s.absolute[o] = values
	}
	return values
}

func (s *Search) compare(op operator, a, b Value) bool {
	if op == matchesPattern {
		return a.Type() == String && b.Type() == String && s.matchPattern(b.Content(), a.Content())
	}
	order, isOrdered := orderOf(a, b)
	switch op {
	case less:
		return isOrdered && order < 0
	case greater:
		return isOrdered && order > 0
	case notEqual:
		return order != 0
	}
	return order == 0 || isOrdered && (op == lessOrEqual && order < 0 || op == greaterOrEqual && order > 0)
}

// orderOf returns 0 for equal values. Only two numbers or two strings are ordered.
func orderOf(a, b Value) (order int, isOrdered bool) {
	switch s, t := a.Type(), b.Type(); {
	case s.IsNumber() && t.IsNumber():
		return a.Number().compare(b.Number()), true
	case s != t:
		return 1, false
	case s == String:
		return bytes.Compare(a.Content(), b.Content()), true
	}
	return bytes.Compare(a.appendFingerprint(nil, true), b.appendFingerprint(nil, true)), false
}
