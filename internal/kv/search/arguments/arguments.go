// Package arguments reads the keywords, values and counted lists of which the FT commands consist.
package arguments

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Reader consumes arguments from left to right. After an error, it returns zero values and has no more arguments, so a caller need
// check Err only at the end.
type Reader struct {
	rest    [][]byte
	keyword string // the last one, which errors name
	err     error
}

// NewReader returns a Reader of args.
func NewReader(args [][]byte) *Reader { return &Reader{rest: args} }

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// Failf records an error, unless there is one already.
func (r *Reader) Failf(format string, a ...any) {
	if r.err == nil {
		r.err, r.rest = fmt.Errorf(format, a...), nil
	}
}

// Refuse records that Redis's option or feature of that name is not supported, and what to do instead.
func (r *Reader) Refuse(name, advice string) { r.Failf("%s is not supported: %s", name, advice) }

// More reports whether any argument is left.
func (r *Reader) More() bool { return len(r.rest) > 0 }

// Rest returns the arguments that are left.
func (r *Reader) Rest() [][]byte { return r.rest }

// Skip consumes n arguments, which must be left.
func (r *Reader) Skip(n int) { r.rest = r.rest[n:] }

// Keyword consumes an argument, and returns it in upper case.
func (r *Reader) Keyword() string {
	r.keyword = strings.ToUpper(Shown(r.Bytes()))
	return r.keyword
}

// Accept consumes the next argument if it is the given upper-case keyword.
func (r *Reader) Accept(keyword string) bool {
	if !r.More() || len(r.rest[0]) != len(keyword) || !strings.EqualFold(string(r.rest[0]), keyword) {
		return false
	}
	r.keyword, r.rest = keyword, r.rest[1:]
	return true
}

// Bytes consumes an argument.
func (r *Reader) Bytes() []byte {
	if !r.More() {
		r.Failf("Bad arguments for %s: expected an argument, but none is left", r.keyword)
		return nil
	}
	arg := r.rest[0]
	r.rest = r.rest[1:]
	return arg
}

// Int consumes an integer from least to most.
func (r *Reader) Int(least, most int) int {
	arg := r.Bytes()
	n, err := strconv.Atoi(string(arg))
	if err != nil || n < least || n > most {
		r.Failf("Bad arguments for %s: '%s' is not an integer from %d to %d", r.keyword, Shown(arg), least, most)
		return 0
	}
	return n
}

// Float consumes a number from least to most.
func (r *Reader) Float(least, most float64) float64 {
	arg := r.Bytes()
	f, ok := ParseNumber(arg)
	if !ok || f < least || f > most {
		r.Failf("Bad arguments for %s: '%s' is not a number from %g to %g", r.keyword, Shown(arg), least, most)
		return 0
	}
	return f
}

// List consumes a count and that many arguments.
func (r *Reader) List() [][]byte {
	n := r.Int(0, math.MaxInt32)
	if n > len(r.rest) {
		r.Failf("Bad arguments for %s: expected %d arguments, but only %d are left", r.keyword, n, len(r.rest))
		return nil
	}
	list := r.rest[:n:n]
	r.rest = r.rest[n:]
	return list
}

// Strings is like List, but returns copies. The result is not nil.
func (r *Reader) Strings() []string {
	list := []string{}
	for _, arg := range r.List() {
		list = append(list, string(arg))
	}
	return list
}

// ParseNumber parses a decimal number or an infinity.
func ParseNumber(text []byte) (float64, bool) {
	f, ok := ParseFloat(string(text))
	return f, ok && !math.IsNaN(f)
}

// ParseFloat is like ParseNumber, but accepts NaN. Unlike strconv, it does not take text such as 2024_01 for a number.
func ParseFloat(text string) (float64, bool) {
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil && !strings.Contains(text, "_")
}

// maxShown is the number of bytes of a client's text that an error repeats.
const maxShown = 128

// Shown returns a client's text as an error message may repeat it: shortened, and without control characters.
func Shown[T ~string | ~[]byte](text T) string {
	if len(text) > maxShown {
		return Shown(text[:maxShown]) + "..."
	}
	return strings.Map(func(c rune) rune {
		if !strconv.IsPrint(c) {
			return '?'
		}
		return c
	}, string(text))
}
