package document

import (
	"regexp"

	"github.com/ringkv/ringkv/internal/kv/storage/unicode15"
)

const (
	maxPatternBytes = 1 << 10
	// maxRepeats is RE2's limit on the product of nested repetition counts.
	maxRepeats = 1000
	// Compiling costs compileSteps for each unit of a pattern's weight, and matching costs matchSteps for each unit and byte.
	compileSteps, matchSteps = 512, 2
	maxCachedPatterns        = 16
)

// patternCache holds the regular expressions of a search. Those that are malformed are nil.
type patternCache map[string]*regexp.Regexp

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
	re, isCached := s.patterns[string(pattern)]
	if !isCached && s.charge(compileSteps*weight) {
		if len(s.patterns)%maxCachedPatterns == 0 {
			s.patterns = patternCache{}
		}
		re, _ = compilePattern(pattern)
		s.patterns[string(pattern)] = re
	}
	return re != nil && s.charge(matchSteps*weight*len(text)) && re.Match(text)
}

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
