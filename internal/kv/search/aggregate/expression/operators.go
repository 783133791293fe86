package expression

import (
	"cmp"
	"fmt"
	"math"
	"strings"
)

const (
	precedenceOr = iota
	precedenceAnd
	precedenceComparison
	precedenceSum
	precedenceProduct
	precedencePower
	precedenceSign
)

// operator is a binary operator.
type operator struct {
	token      string
	precedence int
	join       func(left, right node) node
}

// operators lists a token before the tokens that are its prefixes.
var operators = []operator{
	logical("||", precedenceOr, true),
	logical("&&", precedenceAnd, false),
	equality("==", true),
	equality("!=", false),
	ordering("<=", func(order int) bool { return order <= 0 }),
	ordering(">=", func(order int) bool { return order >= 0 }),
	ordering("<", func(order int) bool { return order < 0 }),
	ordering(">", func(order int) bool { return order > 0 }),
	arithmetic("+", precedenceSum, func(x, y float64) float64 { return x + y }),
	arithmetic("-", precedenceSum, func(x, y float64) float64 { return x - y }),
	arithmetic("*", precedenceProduct, func(x, y float64) float64 { return x * y }),
	arithmetic("/", precedenceProduct, divide),
	arithmetic("%", precedenceProduct, math.Mod),
	arithmetic("^", precedencePower, math.Pow),
}

// operatorAt returns the operator at the start of source, or nil.
func operatorAt(source string) *operator {
	for i := range operators {
		if strings.HasPrefix(source, operators[i].token) {
			return &operators[i]
		}
	}
	return nil
}

// divide yields NaN for every division by zero, as Redis does.
func divide(x, y float64) float64 {
	if y == 0 {
		return math.NaN()
	}
	return x / y
}

func not(operand node) node {
	return func(e *Evaluator) (Value, error) {
		v, err := operand(e)
		return boolean(!v.IsTrue()), err
	}
}

// logical returns an operator that skips its right operand if the truth of the left one is decisive.
func logical(token string, precedence int, decisive bool) operator {
	return operator{token, precedence, func(left, right node) node {
		return func(e *Evaluator) (Value, error) {
			v, err := left(e)
			if err == nil && v.IsTrue() != decisive {
				v, err = right(e)
			}
			return boolean(v.IsTrue()), err
		}
	}}
}

// eager returns an operator that evaluates both operands.
func eager(token string, precedence int, apply func(a, b Value) (Value, error)) operator {
	return operator{token, precedence, func(left, right node) node {
		return func(e *Evaluator) (Value, error) {
			a, err := left(e)
			if err != nil {
				return Value{}, err
			}
			b, err := right(e)
			if err != nil {
				return Value{}, err
			}
			return apply(a, b)
		}
	}}
}

func arithmetic(token string, precedence int, apply func(x, y float64) float64) operator {
	return eager(token, precedence, func(a, b Value) (Value, error) {
		if !a.Exists() || !b.Exists() {
			return Null(), nil
		}
		x, y, ok := floats(a, b)
		if !ok {
			return Value{}, fmt.Errorf("an operand of %s is not a number", token)
		}
		return Number(apply(x, y)), nil
	})
}

func equality(token string, ifEqual bool) operator {
	return eager(token, precedenceComparison, func(a, b Value) (Value, error) {
		order, ok := compareOperands(a, b)
		equal := ok && order == 0 || !a.Exists() && !b.Exists()
		return boolean(equal == ifEqual), nil
	})
}

func ordering(token string, holds func(order int) bool) operator {
	return eager(token, precedenceComparison, func(a, b Value) (Value, error) {
		if !a.Exists() || !b.Exists() || math.IsNaN(a.number) || math.IsNaN(b.number) {
			return boolean(false), nil
		}
		order, ok := compareOperands(a, b)
		if !ok {
			return Value{}, fmt.Errorf("%s cannot compare %s with %s", token, a.Kind().describe(), b.Kind().describe())
		}
		return boolean(holds(order)), nil
	})
}

// compareOperands compares two strings or two lists as such, and anything else as numbers.
func compareOperands(a, b Value) (order int, ok bool) {
	if a.Kind() == b.Kind() {
		return Compare(a, b), true
	}
	x, y, ok := floats(a, b)
	return cmp.Compare(x, y), ok
}

func floats(a, b Value) (x, y float64, ok bool) {
	x, okA := a.Float()
	y, okB := b.Float()
	return x, y, okA && okB
}
