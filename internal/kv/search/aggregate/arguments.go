package aggregate

import (
	"fmt"
	"strconv"
	"strings"
)

// arguments reads the arguments of a step. After the first error it has none left, and returns zero values.
type arguments struct {
	rest [][]byte
	err  error
}

func (a *arguments) fail(err error) {
	if a.err == nil {
		a.err = err
	}
	a.rest = nil
}

// accept skips the next argument if it is the keyword, in any case.
func (a *arguments) accept(keyword string) bool {
	found := len(a.rest) > 0 && len(a.rest[0]) == len(keyword) && strings.EqualFold(string(a.rest[0]), keyword)
	if found {
		a.rest = a.rest[1:]
	}
	return found
}

// next returns a copy of the next argument. what describes it for an error.
func (a *arguments) next(what string) string {
	if len(a.rest) == 0 {
		a.fail(fmt.Errorf("expected %s", what))
		return ""
	}
	arg := a.rest[0]
	a.rest = a.rest[1:]
	return string(arg)
}

// count reads an integer that is not negative, and caps it at unlimited.
func (a *arguments) count(what string) int {
	text := a.next(what)
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		a.fail(fmt.Errorf("%s must be an integer of at least 0, not %.64q", what, text))
		return 0
	}
	return int(min(n, unlimited))
}

// list reads a count, and calls item until it has read that many arguments. It returns them.
func (a *arguments) list(item func()) [][]byte {
	n := a.count("the number of arguments")
	if n > len(a.rest) {
		a.fail(fmt.Errorf("expected %d arguments, but only %d follow", n, len(a.rest)))
		return nil
	}
	items, after := a.rest[:n], a.rest[n:]
	for a.rest = items; len(a.rest) > 0; {
		item()
	}
	if a.err == nil {
		a.rest = after
	}
	return items
}

// property reads a name, whose @ is optional.
func (a *arguments) property() string { return strings.TrimPrefix(a.next("a property"), "@") }

// alias reads an optional AS and its name.
func (a *arguments) alias(otherwise string) string {
	if a.accept("AS") {
		return a.next("a name after AS")
	}
	return otherwise
}

func (a *arguments) sortClause() sortClause {
	return sortClause{property: a.property(), descending: !a.accept("ASC") && a.accept("DESC")}
}
