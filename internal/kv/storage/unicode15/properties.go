// Package unicode15 matches text by the character properties of Unicode 15.0, whichever version of Go built the program.
//
// Go's own tables change with its releases. A write that consulted them could apply differently on two replicas during a rolling
// upgrade, or when a later release replays the log. So the tables that stored logs depend on are frozen in properties.txt.
package unicode15

import (
	_ "embed"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

//go:embed properties.txt
var propertiesText string

// properties is the content of properties.txt.
type properties struct {
	classes map[string]class // by looseName
	// cases holds all cases of a character in ascending order, the character included. cased is its keys, sorted.
	cases map[rune][]rune
	cased []rune
}

var tables = sync.OnceValue(func() *properties {
	p := &properties{classes: map[string]class{}, cases: map[rune][]rune{}}
	for line := range strings.Lines(propertiesText) {
		fields := strings.Fields(line)
		switch fields[0] {
		case "#":
		case "=":
			p.addCases(fields[1:])
		default:
			p.addClass(fields[0], fields[1:])
		}
	}
	p.cased = slices.Sorted(maps.Keys(p.cases))
	return p
})

func (p *properties) addCases(codePoints []string) {
	cases := make([]rune, len(codePoints))
	for i, text := range codePoints {
		cases[i] = parseCodePoint(text)
		p.cases[cases[i]] = cases
	}
}

func (p *properties) addClass(names string, ranges []string) {
	var c class
	for _, text := range ranges {
		first, last, isRange := strings.Cut(text, "-")
		if !isRange {
			last = first
		}
		c = append(c, span{parseCodePoint(first), parseCodePoint(last)})
	}
	for name := range strings.SplitSeq(names, ",") {
		p.classes[looseName(name)] = c
	}
}

// parseCodePoint parses hexadecimal digits that are known to be valid.
func parseCodePoint(digits string) rune {
	n, _ := strconv.ParseInt(digits, 16, 32)
	return rune(n)
}

var separators = strings.NewReplacer(" ", "", "-", "", "_", "")

// looseName drops what is ignored in the name of a property (UAX #44, section 5.9.3).
func looseName(name string) string { return strings.ToLower(separators.Replace(name)) }

// EqualFold reports whether two strings are equal under simple case folding.
func EqualFold(a, b string) bool {
	cases := tables().cases
	return slices.EqualFunc([]rune(a), []rune(b), func(x, y rune) bool { return x == y || slices.Contains(cases[x], y) })
}
