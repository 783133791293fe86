package unicode15

import (
	"cmp"
	"slices"
	"strconv"
	"unicode/utf8"
)

// span is a range of code points, with both ends included.
type span struct{ first, last rune }

// class is a set of characters. Its spans may overlap, and have no order. Methods leave the receiver unchanged.
type class []span

// folded returns c with all cases of its characters.
func (c class) folded() class {
	p := tables()
	out := slices.Clone(c)
	for _, s := range c {
		start, _ := slices.BinarySearch(p.cased, s.first)
		end, _ := slices.BinarySearch(p.cased, s.last+1)
		for _, r := range p.cased[start:end] {
			for _, other := range p.cases[r] {
				if other < s.first || other > s.last {
					out = append(out, span{other, other})
				}
			}
		}
	}
	return out
}

// negated returns the characters that are not in c.
func (c class) negated() class {
	var out class
	next := rune(0)
	for _, s := range slices.SortedFunc(slices.Values(c), func(a, b span) int { return cmp.Compare(a.first, b.first) }) {
		if s.first > next {
			out = append(out, span{next, s.first - 1})
		}
		next = max(next, s.last+1)
	}
	if next <= utf8.MaxRune {
		out = append(out, span{next, utf8.MaxRune})
	}
	return out
}

// appendPattern appends a regular expression that matches one character of c.
func (c class) appendPattern(out []byte) []byte {
	if len(c) == 0 {
		return append(out, `[^\s\S]`...)
	}
	out = append(out, '[')
	for _, s := range c {
		out = appendEscaped(out, s.first)
		if s.last > s.first {
			out = append(out, '-')
			out = appendEscaped(out, s.last)
		}
	}
	return append(out, ']')
}

func appendEscaped(out []byte, r rune) []byte {
	if r >= utf8.RuneSelf && utf8.ValidRune(r) {
		return utf8.AppendRune(out, r)
	}
	out = append(out, `\x{`...)
	out = strconv.AppendInt(out, int64(r), 16)
	return append(out, '}')
}
