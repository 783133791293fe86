package expression

import (
	"errors"
	"math"
	"strings"
	"unicode/utf8"
)

// onStrings returns a function that refuses arguments other than strings.
func onStrings(b body) body {
	return func(e *Evaluator, args []Value) (Value, error) {
		for i := range args {
			if err := checkKind(args, i, KindString); err != nil {
				return Value{}, err
			}
		}
		return b(e, args)
	}
}

// changeCase returns a function of one string, which yields null for anything else.
func changeCase(change func(string) string) body {
	return func(e *Evaluator, args []Value) (Value, error) {
		if args[0].Kind() != KindString {
			return Null(), nil
		}
		text := args[0].text
		if err := e.charge(int64(len(text))); err != nil {
			return Value{}, err
		}
		if utf8.ValidString(text) {
			return String(change(text)), nil
		}
		// Package strings would replace the invalid bytes.
		changed := []byte(text)
		for i, c := range changed {
			if c < utf8.RuneSelf {
				changed[i] = change(text[i : i+1])[0]
			}
		}
		return String(changed), nil
	}
}

func length(_ *Evaluator, args []Value) (Value, error) {
	return Number(float64(len(args[0].text))), nil
}

func startsWith(_ *Evaluator, args []Value) (Value, error) {
	return boolean(strings.HasPrefix(args[0].text, args[1].text)), nil
}

// contains counts the occurrences that do not overlap.
func contains(_ *Evaluator, args []Value) (Value, error) {
	text, part := args[0].text, args[1].text
	if part == "" {
		return Number(float64(len(text) + 1)), nil // strings.Count would count characters
	}
	return Number(float64(strings.Count(text, part))), nil
}

// substring counts bytes. A negative offset counts from the end, and a negative count leaves out that many bytes at the end.
// Redis's manual says that a count of -1 leaves out nothing, but its answers disagree.
func substring(_ *Evaluator, args []Value) (Value, error) {
	for i, kind := range [...]Kind{KindString, KindNumber, KindNumber} {
		if err := checkKind(args, i, kind); err != nil {
			return Value{}, err
		}
	}
	text, size := args[0].text, float64(len(args[0].text))
	start, count := math.Trunc(args[1].number), math.Trunc(args[2].number)
	if start < 0 {
		start += size
	}
	end := min(start+count, size)
	if count < 0 {
		end = size + count
	}
	if start >= 0 && start < end { // false for NaN
		return String(text[int(start):int(end)]), nil
	}
	return String(""), nil
}

func format(e *Evaluator, args []Value) (Value, error) {
	if !args[0].Exists() {
		return Null(), nil
	}
	if err := checkKind(args, 0, KindString); err != nil {
		return Value{}, err
	}
	rest, args := args[0].text, args[1:]
	if err := e.charge(int64(len(rest))); err != nil {
		return Value{}, err
	}
	out := make([]byte, 0, len(rest))
	for {
		literal, directive, found := strings.Cut(rest, "%")
		out = append(out, literal...)
		before := len(out)
		switch {
		case !found:
			return String(out), nil
		case strings.HasPrefix(directive, "%"):
			out = append(out, '%')
		case !strings.HasPrefix(directive, "s"):
			return Value{}, errors.New("only %s and %% are supported")
		case len(args) == 0:
			return Value{}, errors.New("there are fewer arguments than %s directives")
		case args[0].Exists():
			out, args = args[0].AppendText(out), args[1:]
		default:
			out, args = append(out, "(null)"...), args[1:]
		}
		if err := e.charge(int64(len(out) - before)); err != nil {
			return Value{}, err
		}
		rest = directive[1:]
	}
}

// split cuts a string at every separator, strips the parts, and leaves out the empty ones.
func split(e *Evaluator, args []Value) (Value, error) {
	separators, strip := ",", " "
	if len(args) > 1 {
		separators = args[1].text
	}
	if len(args) > 2 {
		strip = args[2].text
	}
	if len(separators) > maxPattern || len(strip) > maxPattern {
		return Value{}, errPattern
	}
	var parts []Value
	for part := range strings.FieldsFuncSeq(args[0].text, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		if part = strings.Trim(part, strip); part == "" {
			continue
		}
		parts = append(parts, String(part))
		if err := e.charge(valueSize + int64(len(part))); err != nil {
			return Value{}, err
		}
	}
	return List(parts), nil
}
