// Package expression parses and evaluates the expressions of APPLY and FILTER in FT.AGGREGATE.
//
// The operators, from the weakest binding to the strongest:
//
//	||
//	&&
//	!
//	== != < <= > >=
//	+ -
//	* / %
//	^                 groups from the right
//	+ -               as signs
//
// Operands are numbers, inf, quoted strings, @properties, $parameters and function calls.
//
// If an operand is missing or null, arithmetic and functions yield null, and <, <=, > and >= are false. One incomplete
// document therefore does not fail a query. An operand of the wrong type is an error where it is one in Redis.
package expression

import "fmt"

// The limits bound the time and memory that one row can take.
const (
	// MaxLength is the length of an expression in bytes.
	MaxLength = 16 << 10
	// MaxDepth is the nesting of parentheses, calls and operators. A chain such as a || b || c does not nest.
	MaxDepth = 128
	// MaxComputed is the total size in bytes of the strings and lists that are computed between two calls of Evaluator.Start.
	MaxComputed = 4 << 20
	// maxPattern is the length in bytes of a time format, and of the sets of characters that split takes.
	maxPattern = 256
)

var (
	errComputed = fmt.Errorf("expressions may compute at most %d MiB of strings for one row", MaxComputed>>20)
	errPattern  = fmt.Errorf("the arguments after the first may have at most %d bytes", maxPattern)
)

// Expression is a parsed expression. It is immutable and safe for concurrent use.
type Expression struct{ root node }

// node computes a part of an expression.
type node func(e *Evaluator) (Value, error)

// Evaluator evaluates expressions for one row at a time. The zero value is ready for Start.
type Evaluator struct {
	row      []Value
	stack    []Value // the arguments of the calls in progress
	computed int64
}

// Start selects the row whose values the following expressions read, by the indexes that Scope.Property returned.
func (e *Evaluator) Start(row []Value) { e.row, e.computed = row, 0 }

// Evaluate returns the value of x, which may share memory with the row.
func (e *Evaluator) Evaluate(x Expression) (Value, error) {
	e.stack = e.stack[:0]
	return x.root(e)
}

// charge counts computed bytes against MaxComputed.
func (e *Evaluator) charge(bytes int64) error {
	if e.computed += bytes; e.computed > MaxComputed {
		return errComputed
	}
	return nil
}

func constant(v Value) node {
	return func(*Evaluator) (Value, error) { return v, nil }
}

func property(index int) node {
	return func(e *Evaluator) (Value, error) { return e.row[index], nil }
}
