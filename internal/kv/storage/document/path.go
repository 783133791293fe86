package document

import "slices"

// Path selects values in a document. It has the syntax of JSONPath (RFC 9535) without functions, and with these additions from Redis:
//
//   - A name after a dot may start with a digit, and contain punctuation such as - and :.
//   - A dot may precede a bracket, as in $.[0].
//   - A filter may match a regular expression, as in $[?(@.name =~ "(?i)^a")], and compare paths that have several matches.
//   - A legacy path omits the $, and the dot before a first name: ".", ".a.b", "a[0]".
//
// A comparison is true if any match of one side and any match of the other satisfy it. The exception is !=, which is the negation of
// ==. As in Redis but unlike in the RFC, two missing values are not equal.
type Path struct {
	// IsLegacy is set for a path without $. Commands then reply with one result instead of an array.
	IsLegacy bool
	segments []segment
	operands int // the number of paths in its filters
}

// segment maps a value to those that its selectors choose among its entries. With descends set, it does so at every level below too.
type segment struct {
	descends  bool
	selectors []selector
}

type selectorKind uint8

const (
	byName selectorKind = iota
	byIndex
	bySlice
	byWildcard
	byFilter
)

type selector struct {
	kind   selectorKind
	label  []byte     // byName
	index  int        // byIndex; negative from the end
	slice  *slice     // bySlice
	filter *condition // byFilter
}

type slice struct {
	start, end, step int
	hasStart, hasEnd bool
}

// bounds returns the lowest index that the slice selects in an array of n elements, and the number of indexes.
func (s *slice) bounds(n int) (lowest, count int) {
	bound := func(i int, isSet bool, otherwise, least int) int {
		switch {
		case !isSet:
			return otherwise
		case i < 0:
			i += n
		}
		return min(max(i, least), n+least)
	}
	if s.step > 0 {
		start, end := bound(s.start, s.hasStart, 0, 0), bound(s.end, s.hasEnd, n, 0)
		return start, max(end-start+s.step-1, 0) / s.step
	}
	if s.step < 0 {
		start, end := bound(s.start, s.hasStart, n-1, -1), bound(s.end, s.hasEnd, -1, -1)
		count = max(start-end-s.step-1, 0) / -s.step
		return start + (count-1)*s.step, count
	}
	return 0, 0
}

// IsRoot reports whether the path is the whole document.
func (p Path) IsRoot() bool { return len(p.segments) == 0 }

// IsSingular reports whether the path consists of names and indexes, and so has at most one match.
func (p Path) IsSingular() bool { return p.usesOnly(byIndex) }

// IsLinear reports whether a search reads each part of a document at most a few times.
func (p Path) IsLinear() bool { return p.usesOnly(byWildcard) }

func (p Path) usesOnly(last selectorKind) bool {
	for _, s := range p.segments {
		if s.descends || len(s.selectors) > 1 || s.selectors[0].kind > last {
			return false
		}
	}
	return true
}

// WithoutFilters returns the path with a wildcard in place of each filter.
func (p Path) WithoutFilters() Path {
	p.segments = slices.Clone(p.segments)
	for i := range p.segments {
		selectors := slices.Clone(p.segments[i].selectors)
		for j := range selectors {
			if selectors[j].kind == byFilter {
				selectors[j] = selector{kind: byWildcard}
			}
		}
		p.segments[i].selectors = selectors
	}
	return p
}

// Parent returns a singular path other than the root without its last name or index, and whether that was a name.
func (p Path) Parent() (parent Path, isMember bool) {
	last := len(p.segments) - 1
	return Path{IsLegacy: p.IsLegacy, segments: p.segments[:last]}, p.segments[last].selectors[0].kind == byName
}

// Member returns the member that has the last name of a singular path, and the given value.
func (p Path) Member(value Literal) (member Entries) {
	member.add(p.segments[len(p.segments)-1].selectors[0].label, value)
	return member
}
