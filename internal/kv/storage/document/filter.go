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

// test evaluates a condition for an entry. The result is meaningless if the search has failed.
func (s *Search) test(c *condition, entry Value) bool {
	if !s.spend(testSteps) {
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
	if c.op == notEqual && !s.PairwiseInequality {
		return !s.anyPair(equal, c, entry)
	}
	return s.anyPair(c.op, c, entry)
}

// anyPair reports whether an operator holds for any match of a comparison's left side and any match of its right side.
func (s *Search) anyPair(op operator, c *condition, entry Value) bool {
	lefts, rights := s.valuesOf(c.left, entry), s.valuesOf(c.right, entry)
	for i := 0; i < len(lefts) && len(rights) > 0; i++ {
		for j := range rights {
			if !s.spend(testSteps) || s.compare(op, &lefts[i], &rights[j]) {
				return true
			}
		}
	}
	return false
}

func (s *Search) compare(op operator, a, b *comparand) bool {
	if op == matchesPattern {
		return a.kind == String && b.kind == String && s.matchPattern(b.text, a.text)
	}
	order, isOrdered := s.orderOf(a, b)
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
func (s *Search) orderOf(a, b *comparand) (order int, isOrdered bool) {
	switch {
	case a.kind.IsNumber() && b.kind.IsNumber():
		return a.number.compare(b.number), true
	case a.kind != b.kind, !s.resolve(a), !s.resolve(b), !s.spend(min(len(a.text), len(b.text))):
		return 1, false
	}
	return bytes.Compare(a.text, b.text), a.kind == String
}
