package lua

import (
	"strings"

	vm "github.com/yuin/gopher-lua"
)

const (
	maxCaptures     = 32
	maxMatchDepth   = 10_000 // recursion limit of match
	openCapture     = -1
	positionCapture = -2
	escape          = '%'
)

// matcher matches Lua 5.1 patterns. Every attempt costs a step, so backtracking cannot run forever.
type matcher struct {
	m        *Machine
	L        *vm.LState
	s, p     string
	level    int
	captures [maxCaptures]struct{ start, length int }
	depth    int
}

func newMatcher(m *Machine, L *vm.LState, s, p string) *matcher {
	p, _, _ = strings.Cut(p, "\x00") // a NUL ends the pattern, as in C
	return &matcher{m: m, L: L, s: s, p: p}
}

// at returns byte i of the pattern, or 0 past its end.
func (t *matcher) at(i int) byte {
	if i < len(t.p) {
		return t.p[i]
	}
	return 0
}

// find matches the pattern from offset p against the subject at offset s. It returns the end of the match or -1.
func (t *matcher) find(s, p int) int {
	t.level, t.depth = 0, 0
	return t.match(s, p)
}

func (t *matcher) match(s, p int) int {
	t.m.chargeSteps(t.L, 1)
	if t.depth++; t.depth > maxMatchDepth {
		fail(t.L, "pattern too complex")
	}
	defer func() { t.depth-- }()
	for {
		switch c := t.at(p); {
		case p >= len(t.p):
			return s
		case c == '(' && t.at(p+1) == ')':
			return t.open(s, p+2, positionCapture)
		case c == '(':
			return t.open(s, p+1, openCapture)
		case c == ')':
			return t.close(s, p+1)
		case c == '$' && p+1 == len(t.p):
			if s == len(t.s) {
				return s
			}
			return -1
		case c == escape && t.at(p+1) == 'b':
			if s = t.balance(s, p+2); s < 0 {
				return -1
			}
			p += 4
			continue
		case c == escape && t.at(p+1) == 'f':
			end := t.frontier(s, p+2)
			if end < 0 {
				return -1
			}
			p = end
			continue
		case c == escape && isDigit(t.at(p+1)):
			if s = t.backReference(s, t.at(p+1)); s < 0 {
				return -1
			}
			p += 2
			continue
		}
		end := t.itemEnd(p)
		fits := s < len(t.s) && t.singleMatch(t.s[s], p, end)
		switch t.at(end) {
		case '?':
			if fits {
				if result := t.match(s+1, end+1); result >= 0 {
					return result
				}
			}
			p = end + 1
		case '*':
			return t.maxExpand(s, p, end)
		case '+':
			if !fits {
				return -1
			}
			return t.maxExpand(s+1, p, end)
		case '-':
			return t.minExpand(s, p, end)
		default:
			if !fits {
				return -1
			}
			s, p = s+1, end
		}
	}
}

// maxExpand matches a greedy repetition followed by the rest of the pattern.
func (t *matcher) maxExpand(s, p, end int) int {
	n := 0
	for s+n < len(t.s) && t.singleMatch(t.s[s+n], p, end) {
		n++
	}
	t.m.chargeSteps(t.L, n/8)
	for ; n >= 0; n-- {
		if result := t.match(s+n, end+1); result >= 0 {
			return result
		}
	}
	return -1
}

// minExpand matches a lazy repetition followed by the rest of the pattern.
func (t *matcher) minExpand(s, p, end int) int {
	for {
		if result := t.match(s, end+1); result >= 0 {
			return result
		}
		if s >= len(t.s) || !t.singleMatch(t.s[s], p, end) {
			return -1
		}
		s++
	}
}

func (t *matcher) open(s, p, what int) int {
	if t.level >= maxCaptures {
		fail(t.L, "too many captures")
	}
	t.captures[t.level].start, t.captures[t.level].length = s, what
	t.level++
	result := t.match(s, p)
	if result < 0 {
		t.level--
	}
	return result
}

func (t *matcher) close(s, p int) int {
	i := t.level - 1
	for i >= 0 && t.captures[i].length != openCapture {
		i--
	}
	if i < 0 {
		fail(t.L, "invalid pattern capture")
	}
	t.captures[i].length = s - t.captures[i].start
	result := t.match(s, p)
	if result < 0 {
		t.captures[i].length = openCapture
	}
	return result
}

// balance matches %bxy.
func (t *matcher) balance(s, p int) int {
	if p+1 >= len(t.p) {
		fail(t.L, "unbalanced pattern")
	}
	if s >= len(t.s) || t.s[s] != t.p[p] {
		return -1
	}
	open, closing, depth := t.p[p], t.p[p+1], 1
	for i := s + 1; i < len(t.s); i++ {
		switch t.s[i] {
		case closing:
			if depth--; depth == 0 {
				t.m.chargeSteps(t.L, (i-s)/8)
				return i + 1
			}
		case open:
			depth++
		}
	}
	t.m.chargeSteps(t.L, (len(t.s)-s)/8)
	return -1
}

// frontier matches %f[set] and returns the pattern offset after it, or -1.
func (t *matcher) frontier(s, p int) int {
	if t.at(p) != '[' {
		fail(t.L, "missing '[' after '%%f' in pattern")
	}
	end := t.itemEnd(p)
	before, here := byte(0), byte(0)
	if s > 0 {
		before = t.s[s-1]
	}
	if s < len(t.s) {
		here = t.s[s]
	}
	if t.inSet(before, p, end-1) || !t.inSet(here, p, end-1) {
		return -1
	}
	return end
}

// backReference matches a back-reference such as %1.
func (t *matcher) backReference(s int, digit byte) int {
	i := int(digit) - '1'
	if i < 0 || i >= t.level || t.captures[i].length == openCapture {
		fail(t.L, "invalid capture index")
	}
	text := t.captured(i)
	t.m.chargeSteps(t.L, len(text)/64)
	if t.captures[i].length != positionCapture && strings.HasPrefix(t.s[s:], text) {
		return s + len(text)
	}
	return -1
}

func (t *matcher) captured(i int) string {
	c := t.captures[i]
	return t.s[c.start : c.start+max(c.length, 0)]
}

// itemEnd returns the end of the single character class that begins at p.
func (t *matcher) itemEnd(p int) int {
	switch t.p[p] {
	case escape:
		if p+1 >= len(t.p) {
			fail(t.L, "malformed pattern (ends with '%%')")
		}
		return p + 2
	case '[':
		if p++; t.at(p) == '^' {
			p++
		}
		for first := true; first || t.at(p) != ']'; first = false {
			if p >= len(t.p) {
				fail(t.L, "malformed pattern (missing ']')")
			}
			if p++; t.p[p-1] == escape && p < len(t.p) {
				p++
			}
		}
	}
	return p + 1
}

func (t *matcher) singleMatch(c byte, p, end int) bool {
	switch t.p[p] {
	case '.':
		return true
	case escape:
		return inClass(c, t.p[p+1])
	case '[':
		return t.inSet(c, p, end-1)
	}
	return t.p[p] == c
}

// inSet reports whether c is in the set between the brackets at p and end.
func (t *matcher) inSet(c byte, p, end int) bool {
	found := true
	if t.at(p+1) == '^' {
		found = false
		p++
	}
	for p++; p < end; p++ {
		switch {
		case t.p[p] == escape:
			p++
			if inClass(c, t.at(p)) {
				return found
			}
		case t.at(p+1) == '-' && p+2 < end:
			if t.p[p] <= c && c <= t.p[p+2] {
				return found
			}
			p += 2
		case t.p[p] == c:
			return found
		}
	}
	return !found
}

func inClass(c, class byte) bool {
	var found bool
	switch class | 0x20 {
	case 'a':
		found = isLetter(c)
	case 'c':
		found = isControl(c)
	case 'd':
		found = isDigit(c)
	case 'l':
		found = isLower(c)
	case 'p':
		found = isPunct(c)
	case 's':
		found = isSpace(c)
	case 'u':
		found = isUpper(c)
	case 'w':
		found = isLetter(c) || isDigit(c)
	case 'x':
		found = isHexDigit(c)
	case 'z':
		found = c == 0
	default:
		return class == c
	}
	return found == isLower(class)
}
