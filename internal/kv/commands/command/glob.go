package command

import "math"

// GlobMatch is the pattern matching of KEYS and SCAN, ported from stringmatchlen in
// Redis's util.c: *, ?, [set], [^set], [a-z] and \ to take a character literally.
// Its oddities are kept: an unclosed set ends with the pattern, ranges compare
// signed bytes, and nothing but the empty pattern matches the empty string.
func GlobMatch(pattern, s []byte) bool {
	return (&globMatcher{steps: math.MaxInt}).match(pattern, s, 0)
}

// GlobMatchWithin is like GlobMatch but compares at most steps characters. It returns false if that limit is exceeded.
func GlobMatchWithin(pattern, s []byte, steps int) bool {
	return (&globMatcher{steps: steps}).match(pattern, s, 0)
}

const maxGlobNesting = 1000

// globMatcher holds the state of one match.
type globMatcher struct {
	skip  bool // backtracking to an earlier star cannot succeed
	steps int  // remaining comparisons
	// countsStars makes each star of a run a step.
	countsStars bool
}

func (g *globMatcher) countStar() {
	if g.countsStars {
		g.steps--
	}
}

// byteAt returns b[i], or 0 if i is out of range.
func byteAt(b []byte, i int) byte {
	if i < len(b) {
		return b[i]
	}
	return 0
}

func (g *globMatcher) match(p, s []byte, nesting int) bool {
	if nesting > maxGlobNesting {
		return false
	}
	for len(p) > 0 && len(s) > 0 {
		if g.steps--; g.steps < 0 {
			g.skip = true
			return false
		}
		switch p[0] {
		case '*':
			for byteAt(p, 1) == '*' {
				p = p[1:]
				g.countStar()
			}
			if len(p) == 1 {
				return true
			}
			for len(s) > 0 {
				if g.match(p[1:], s, nesting+1) {
					return true
				}
				if g.skip {
					return false
				}
				s = s[1:]
			}
			g.skip = true
			return false
		case '?':
		case '[':
			match, rest := globSet(p[1:], s[0])
			g.steps -= len(p) - len(rest)
			if p = rest; !match {
				return false
			}
		case '\\':
			if len(p) >= 2 {
				p = p[1:]
			}
			fallthrough
		default:
			if p[0] != s[0] {
				return false
			}
		}
		s = s[1:]
		p = p[1:]
		if len(s) == 0 {
			for byteAt(p, 0) == '*' {
				p = p[1:]
				g.countStar()
			}
			break
		}
	}
	return len(p) == 0 && len(s) == 0
}

// globSet matches c against a character set. p starts after the opening bracket. It also returns the rest of the
// pattern, starting at the last character of the set.
func globSet(p []byte, c byte) (match bool, last []byte) {
	negate := byteAt(p, 0) == '^'
	if negate {
		p = p[1:]
	}
	i := 0
	for ; ; i++ {
		switch {
		case len(p)-i >= 2 && p[i] == '\\':
			i++
			if p[i] == c {
				match = true
			}
			continue
		case i < len(p) && p[i] == ']':
			return match != negate, p[i:]
		case i >= len(p):
			// The caller skips one more byte, which takes it to the end of the pattern.
			return match != negate, []byte{0}
		case len(p)-i >= 3 && p[i+1] == '-':
			from, to := int8(p[i]), int8(p[i+2])
			if from > to {
				from, to = to, from
			}
			i += 2
			if int8(c) >= from && int8(c) <= to {
				match = true
			}
		case p[i] == c:
			match = true
		}
	}
}
