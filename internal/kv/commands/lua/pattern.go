package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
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
	L        *vm.Stack
	s, p     string
	level    int
	captures [maxCaptures]struct{ start, length int }
	depth    int
	read     int // bytes of the pattern that have not been charged for
}

// newMatcher is short enough to be inlined, which keeps its result on the caller's stack.
func newMatcher(m *Machine, L *vm.Stack, s, p string) *matcher {
	return &matcher{m: m, L: L, s: s, p: cutAtNUL(p)}
}

// charge counts bytes of the pattern that are about to be read, since one attempt may read all of it for each byte of the subject.
func (m *matcher) charge(bytes int) {
	const batch = 256
	m.read += bytes
	if m.read >= batch {
		m.chargeRead()
	}
}

func (m *matcher) chargeRead() {
	const bytesPerStep = 32
	if m.m.env.CountsAll {
		m.m.chargeSteps(m.L, m.read/bytesPerStep)
	}
	m.read = 0
}

// at returns byte i of the pattern, or 0 past its end.
func (m *matcher) at(i int) byte {
	if i < len(m.p) {
		return m.p[i]
	}
	return 0
}

// find matches the pattern from offset p against the subject at offset s. It returns the end of the match or -1.
func (m *matcher) find(s, p int) int {
	m.level, m.depth = 0, 0
	return m.match(s, p)
}

func (m *matcher) match(s, p int) int {
	m.m.chargeSteps(m.L, 1)
	if m.depth++; m.depth > maxMatchDepth {
		fail(m.L, "pattern too complex")
	}
	end := m.matchItems(s, p)
	m.depth--
	return end
}

func (m *matcher) matchItems(s, p int) int {
	for {
		m.charge(1)
		switch c := m.at(p); {
		case p >= len(m.p):
			return s
		case c == '(' && m.at(p+1) == ')':
			return m.open(s, p+2, positionCapture)
		case c == '(':
			return m.open(s, p+1, openCapture)
		case c == ')':
			return m.close(s, p+1)
		case c == '$' && p+1 == len(m.p):
			if s == len(m.s) {
				return s
			}
			return -1
		case c == escape && m.at(p+1) == 'b':
			if s = m.balance(s, p+2); s < 0 {
				return -1
			}
			p += 4
			continue
		case c == escape && m.at(p+1) == 'f':
			end := m.frontier(s, p+2)
			if end < 0 {
				return -1
			}
			p = end
			continue
		case c == escape && isDigit(m.at(p+1)):
			if s = m.backReference(s, m.at(p+1)); s < 0 {
				return -1
			}
			p += 2
			continue
		}
		end := m.itemEnd(p)
		fits := s < len(m.s) && m.singleMatch(m.s[s], p, end)
		switch m.at(end) {
		case '?':
			if fits {
				if result := m.match(s+1, end+1); result >= 0 {
					return result
				}
			}
			p = end + 1
		case '*':
			return m.maxExpand(s, p, end)
		case '+':
			if !fits {
				return -1
			}
			return m.maxExpand(s+1, p, end)
		case '-':
			return m.minExpand(s, p, end)
		default:
			if !fits {
				return -1
			}
			s, p = s+1, end
		}
	}
}

// maxExpand matches a greedy repetition followed by the rest of the pattern.
func (m *matcher) maxExpand(s, p, end int) int {
	n := 0
	for s+n < len(m.s) && m.singleMatch(m.s[s+n], p, end) {
		n++
	}
	m.m.chargeSteps(m.L, n/8)
	for ; n >= 0; n-- {
		if result := m.match(s+n, end+1); result >= 0 {
			return result
		}
	}
	return -1
}

// minExpand matches a lazy repetition followed by the rest of the pattern.
func (m *matcher) minExpand(s, p, end int) int {
	for {
		if result := m.match(s, end+1); result >= 0 {
			return result
		}
		if s >= len(m.s) || !m.singleMatch(m.s[s], p, end) {
			return -1
		}
		s++
	}
}

func (m *matcher) open(s, p, what int) int {
	if m.level >= maxCaptures {
		fail(m.L, "too many captures")
	}
	m.captures[m.level].start, m.captures[m.level].length = s, what
	m.level++
	result := m.match(s, p)
	if result < 0 {
		m.level--
	}
	return result
}

func (m *matcher) close(s, p int) int {
	i := m.level - 1
	for i >= 0 && m.captures[i].length != openCapture {
		i--
	}
	if i < 0 {
		fail(m.L, "invalid pattern capture")
	}
	m.captures[i].length = s - m.captures[i].start
	result := m.match(s, p)
	if result < 0 {
		m.captures[i].length = openCapture
	}
	return result
}

// balance matches %bxy.
func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.p) {
		fail(m.L, "unbalanced pattern")
	}
	if s >= len(m.s) || m.s[s] != m.p[p] {
		return -1
	}
	open, closing, depth := m.p[p], m.p[p+1], 1
	for i := s + 1; i < len(m.s); i++ {
		switch m.s[i] {
		case closing:
			if depth--; depth == 0 {
				m.m.chargeSteps(m.L, (i-s)/8)
				return i + 1
			}
		case open:
			depth++
		}
	}
	m.m.chargeSteps(m.L, (len(m.s)-s)/8)
	return -1
}

// frontier matches %f[set] and returns the pattern offset after it, or -1.
func (m *matcher) frontier(s, p int) int {
	if m.at(p) != '[' {
		fail(m.L, "missing '[' after '%%f' in pattern")
	}
	end := m.itemEnd(p)
	before, here := byte(0), byte(0)
	if s > 0 {
		before = m.s[s-1]
	}
	if s < len(m.s) {
		here = m.s[s]
	}
	if m.inSet(before, p, end-1) || !m.inSet(here, p, end-1) {
		return -1
	}
	return end
}

// backReference matches a back-reference such as %1.
func (m *matcher) backReference(s int, digit byte) int {
	i := int(digit) - '1'
	if i < 0 || i >= m.level || m.captures[i].length == openCapture {
		fail(m.L, "invalid capture index")
	}
	text := m.captured(i)
	m.m.chargeSteps(m.L, len(text)/64)
	if m.captures[i].length != positionCapture && strings.HasPrefix(m.s[s:], text) {
		return s + len(text)
	}
	return -1
}

func (m *matcher) captured(i int) string {
	c := m.captures[i]
	return m.s[c.start : c.start+max(c.length, 0)]
}

// itemEnd returns the end of the single character class that begins at p.
func (m *matcher) itemEnd(p int) int {
	switch m.p[p] {
	case escape:
		if p+1 >= len(m.p) {
			fail(m.L, "malformed pattern (ends with '%%')")
		}
		return p + 2
	case '[':
		if p++; m.at(p) == '^' {
			p++
		}
		for first := true; first || m.at(p) != ']'; first = false {
			m.charge(1)
			if p >= len(m.p) {
				fail(m.L, "malformed pattern (missing ']')")
			}
			if p++; m.p[p-1] == escape && p < len(m.p) {
				p++
			}
		}
	}
	return p + 1
}

func (m *matcher) singleMatch(c byte, p, end int) bool {
	switch m.p[p] {
	case '.':
		return true
	case escape:
		return inClass(c, m.p[p+1])
	case '[':
		return m.inSet(c, p, end-1)
	}
	return m.p[p] == c
}

// inSet reports whether c is in the set between the brackets at p and end.
func (m *matcher) inSet(c byte, p, end int) bool {
	m.charge(end - p)
	found := true
	if m.at(p+1) == '^' {
		found = false
		p++
	}
	for p++; p < end; p++ {
		switch {
		case m.p[p] == escape:
			p++
			if inClass(c, m.at(p)) {
				return found
			}
		case m.at(p+1) == '-' && p+2 < end:
			if m.p[p] <= c && c <= m.p[p+2] {
				return found
			}
			p += 2
		case m.p[p] == c:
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
