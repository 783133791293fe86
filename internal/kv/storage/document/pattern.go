package document

import (
	"bytes"
	"regexp"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/storage/unicode15"
)

const (
	maxPatternBytes = 1 << 10
	// maxRepeats is RE2's limit on the product of nested repetition counts.
	maxRepeats = 1000
	// Compiling costs compileSteps for each unit of a pattern's weight, and matching costs matchSteps for each unit and byte.
	compileSteps, matchSteps = 512, 2
	maxCachedPatterns        = 16
	// weightBytes is about the memory for each unit of weight, in the program and while it runs.
	weightBytes = 128
)

// patternCache holds the regular expressions of a search. Those that are malformed are nil.
type patternCache struct {
	compiled map[string]*regexp.Regexp
	bytes    int
}

func compilePattern(pattern []byte) (_ *regexp.Regexp, ok bool) {
	if len(pattern) > maxPatternBytes {
		return nil, false
	}
	re, err := unicode15.Compile(string(pattern))
	return re, err == nil
}

// matchPattern reports whether a regular expression matches any part of text. A malformed one matches nothing.
func (s *Search) matchPattern(pattern, text []byte) bool {
	weight := weightOf(pattern[:min(len(pattern), maxPatternBytes)])
	s.text.work.add(len(pattern))
	re, isCached := s.patterns.compiled[string(pattern)]
	if !isCached && s.charge(compileSteps*weight) {
		re = s.compile(pattern, weight)
	}
	if re == nil {
		return false
	}
	steps := matchSteps * weight * len(text)
	s.text.work.add(steps) // a step of a pattern takes twice as long as others
	return s.charge(steps) && re.Match(text)
}

// compile adds a pattern to the cache. It returns nil if the pattern is malformed, or the search has failed.
func (s *Search) compile(pattern []byte, weight int) *regexp.Regexp {
	if len(s.patterns.compiled)%maxCachedPatterns == 0 {
		s.hold(-s.patterns.bytes)
		s.patterns = patternCache{compiled: map[string]*regexp.Regexp{}}
	}
	s.text.work.add(classesWork(pattern))
	size := len(pattern) + weightBytes*weight
	s.patterns.bytes += size
	if !s.spend(0) || !s.hold(size) {
		return nil
	}
	re, _ := compilePattern(pattern)
	s.patterns.compiled[string(pattern)] = re
	return re
}

// classesWork returns the Work for the classes of characters in a pattern, which its weight ignores. A property such as \pL has hundreds of
// ranges, and the flag i makes the parser visit every character of a range.
func classesWork(pattern []byte) int {
	const classWork = 256 << 10
	if len(pattern) > maxPatternBytes {
		return 0
	}
	classes := bytes.Count(pattern, []byte(`\p`)) + bytes.Count(pattern, []byte(`\P`))
	if bytes.Contains(pattern, []byte("(?")) && (bytes.Contains(pattern, []byte(`\x`)) || utf8.RuneCount(pattern) < len(pattern)) {
		classes += rangeClasses * bytes.Count(pattern, []byte("-"))
	}
	return classes * classWork
}

// rangeClasses is how many properties take as long as one range beyond ASCII.
const rangeClasses = 16

// weightOf estimates the size of a pattern's program. It reads only the text, so that it does not depend on the version of Go: a count
// in braces repeats the character before it, or after a group at most everything before it.
func weightOf(pattern []byte) (weight int) {
	for i, c := range pattern {
		if weight++; c != '{' || i == 0 {
			continue
		}
		count := repeatCount(pattern[i+1:])
		if pattern[i-1] == ')' {
			weight = min(weight*count, len(pattern)*maxRepeats)
		} else {
			weight += count
		}
	}
	return weight
}

// repeatCount returns the larger number of a repetition such as 2,5} at the start of b, and at least 1.
func repeatCount(b []byte) int {
	largest, n := 1, 0
	for ; len(b) > 0 && (isDigit(b[0]) || b[0] == ','); b = b[1:] {
		if n = min(n*10+int(b[0]-'0'), maxRepeats); b[0] == ',' {
			n = 0
		}
		largest = max(largest, n)
	}
	return largest
}
