package expression

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// function describes a built-in function.
type function struct {
	name        string
	least, most int  // the number of arguments
	takesNull   bool // otherwise, a missing or null argument makes the result null
	body        body // nil for case, which evaluates only two of its arguments
}

// body computes a function. It must not keep args.
type body func(e *Evaluator, args []Value) (Value, error)

const maxArguments = 256

var functions = []function{
	{name: "exists", least: 1, most: 1, takesNull: true, body: exists},
	{name: "case", least: 3, most: 3},

	unary("abs", numeric(math.Abs)),
	unary("ceil", numeric(math.Ceil)),
	unary("floor", numeric(math.Floor)),
	unary("exp", numeric(math.Exp)),
	unary("log", numeric(math.Log)),
	unary("log2", numeric(math.Log2)),
	unary("sqrt", numeric(math.Sqrt)),

	unary("upper", changeCase(strings.ToUpper)),
	unary("lower", changeCase(strings.ToLower)),
	unary("strlen", onStrings(length)),
	{name: "startswith", least: 2, most: 2, body: onStrings(startsWith)},
	{name: "contains", least: 2, most: 2, body: onStrings(contains)},
	{name: "substr", least: 3, most: 3, body: substring},
	{name: "format", least: 1, most: maxArguments, takesNull: true, body: format},
	{name: "split", least: 1, most: 3, body: onStrings(split)},

	{name: "timefmt", least: 1, most: 2, body: formatTime},
	{name: "parsetime", least: 1, most: 2, body: onStrings(parseTime)},
	unary("minute", startOf(time.Minute)),
	unary("hour", startOf(time.Hour)),
	unary("day", startOf(24*time.Hour)),
	unary("month", calendar(startOfMonth)),
	unary("dayofweek", calendar(func(t time.Time) int64 { return int64(t.Weekday()) })),
	unary("dayofmonth", calendar(func(t time.Time) int64 { return int64(t.Day()) })),
	unary("dayofyear", calendar(func(t time.Time) int64 { return int64(t.YearDay() - 1) })),
	unary("monthofyear", calendar(func(t time.Time) int64 { return int64(t.Month() - 1) })),
	unary("year", calendar(func(t time.Time) int64 { return int64(t.Year()) })),

	{name: "geodistance", least: 2, most: 4, body: geoDistance},
}

func unary(name string, b body) function { return function{name: name, least: 1, most: 1, body: b} }

func findFunction(name string) (*function, error) {
	for i := range functions {
		if strings.EqualFold(name, functions[i].name) {
			return &functions[i], nil
		}
	}
	names := make([]string, len(functions))
	for i, f := range functions {
		names[i] = f.name
	}
	return nil, fmt.Errorf("function %.64q is not supported; the functions are %s", name, strings.Join(names, ", "))
}

// bind returns the node that calls f.
func (f *function) bind(args []node) (node, error) {
	switch n := len(args); {
	case f.least == f.most && n != f.least:
		return nil, fmt.Errorf("wrong number of arguments for %s: it takes %d, not %d", f.name, f.least, n)
	case n < f.least || n > f.most:
		return nil, fmt.Errorf("wrong number of arguments for %s: it takes %d to %d, not %d", f.name, f.least, f.most, n)
	case f.body == nil:
		return choose(args[0], args[1], args[2]), nil
	}
	return func(e *Evaluator) (Value, error) { return f.call(e, args) }, nil
}

func (f *function) call(e *Evaluator, args []node) (Value, error) {
	base, complete := len(e.stack), true
	for _, arg := range args {
		v, err := arg(e)
		if err != nil {
			return Value{}, err
		}
		e.stack = append(e.stack, v)
		complete = complete && v.Exists()
	}
	values := e.stack[base:]
	e.stack = e.stack[:base]
	if !complete && !f.takesNull {
		return Null(), nil
	}
	result, err := f.body(e, values)
	if err != nil {
		return Value{}, fmt.Errorf("%s: %w", f.name, err)
	}
	return result, nil
}

func choose(condition, ifTrue, ifFalse node) node {
	return func(e *Evaluator) (Value, error) {
		switch v, err := condition(e); {
		case err != nil:
			return Value{}, err
		case v.IsTrue():
			return ifTrue(e)
		default:
			return ifFalse(e)
		}
	}
}

func exists(_ *Evaluator, args []Value) (Value, error) { return boolean(args[0].Exists()), nil }

// numeric returns a function of one number, which yields NaN for anything else.
func numeric(f func(float64) float64) body {
	return func(_ *Evaluator, args []Value) (Value, error) {
		x, ok := args[0].Float()
		if !ok {
			return Number(math.NaN()), nil
		}
		return Number(f(x)), nil
	}
}

// checkKind returns an error unless args[i] is of the given kind.
func checkKind(args []Value, i int, kind Kind) error {
	if args[i].Kind() != kind {
		return fmt.Errorf("argument %d must be %s, not %s", i+1, kind.describe(), args[i].Kind().describe())
	}
	return nil
}
