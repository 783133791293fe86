package document

import "slices"

// The work of a search is bounded in steps, which are the same on every replica. A step is a byte of the document that a selector passes
// over or that a filter compares, whether or not the directory spares reading it.
const (
	// A search may take baseSteps, and pass over the document maxPasses times.
	baseSteps = 256 << 20
	maxPasses = 128
	// visitSteps is charged for each use of a selector, and for each entry that it visits.
	visitSteps = 32
	// testSteps is charged for each use of a condition, and for each pair of values that it compares.
	testSteps = 12
	// fingerprintSteps is charged for each byte of an array or an object that a filter compares.
	fingerprintSteps = 32
)

// Search evaluates paths on one document, with one limit for all their steps. Each match counts with its size, so the limit also bounds
// the work of a caller that reads them all. If the document has a Work (see Text.CountWork), that is the limit instead.
type Search struct {
	// PairwiseInequality makes != hold only if a match of each side differs, as it does in old log entries.
	PairwiseInequality bool

	text        *Text
	steps       int64 // remaining
	err         error
	evaluations []evaluation // by operand.index
	patterns    patternCache
	held        int // the bytes of both, as far as they count toward maxFilterBytes
}

// NewSearch starts a search of a document.
func NewSearch(t *Text) *Search { return &Search{text: t, steps: allowedSteps(t)} }

func allowedSteps(t *Text) int64 { return baseSteps + maxPasses*int64(t.Len()) }

// Steps returns the work that the search has done so far.
func (s *Search) Steps() int64 { return allowedSteps(s.text) - s.steps }

// Find returns the matches of a path in the order of RFC 9535. A union can match a value more than once.
func (s *Search) Find(p Path) (matches Matches, err error) {
	s.evaluations = make([]evaluation, p.operands)
	s.held = s.patterns.bytes
	s.eachMatch(s.text.Root(), p.segments, matches.add)
	if s.err != nil {
		return Matches{}, s.err
	}
	return matches, nil
}

// eachMatch calls f for each match of the segments in a value, and enforces the limit of their number.
func (s *Search) eachMatch(from Value, segments []segment, f func(Value)) {
	count := 0
	s.walk(from, segments, func(v Value) bool {
		if count++; count > MaxMatches {
			s.err = ErrTooManyMatches
			return false
		}
		v = v.measured()
		f(v)
		return s.pass(v.Size())
	})
}

// spend accounts for steps. Like the methods below, it returns false if the search must stop.
func (s *Search) spend(steps int) bool {
	s.steps -= int64(steps)
	switch {
	case s.err != nil:
	case s.text.work != nil:
		s.err = s.text.work.Add(steps)
	case s.steps < 0:
		s.err = ErrTooMuchWork
	}
	return s.err == nil
}

// pass accounts for a visit, and for bytes that it passes over. Those count as Work only if they are scanned.
func (s *Search) pass(bytes int) bool {
	s.steps -= int64(bytes)
	return s.spend(visitSteps)
}

// hold accounts for memory that a filter is about to use, or has freed.
func (s *Search) hold(bytes int) bool {
	s.held += bytes
	if s.held > maxFilterBytes && s.text.work != nil && s.err == nil {
		s.err = ErrFilterTooLarge
	}
	return s.err == nil
}

// charge accounts for a visit and for further steps.
func (s *Search) charge(steps int) bool { return s.spend(visitSteps + steps) }

// walk calls emit for each match of the segments in v, until it returns false.
func (s *Search) walk(v Value, segments []segment, emit func(Value) bool) bool {
	if len(segments) == 0 {
		return emit(v)
	}
	if !v.isContainer() {
		return true
	}
	next := func(selected Value) bool { return s.walk(selected, segments[1:], emit) }
	for i := range segments[0].selectors {
		if !s.charge(0) || !s.apply(&segments[0].selectors[i], v, next) {
			return false
		}
	}
	return !segments[0].descends || s.eachEntry(v, func(e Value) bool { return s.walk(e, segments, emit) })
}

func (s *Search) eachEntry(container Value, f func(Value) bool) bool {
	for e := range container.Entries() {
		if !s.pass(e.end-e.head) || !f(e) {
			return false
		}
	}
	return true
}

// apply calls emit for each entry of a container that a selector chooses.
func (s *Search) apply(sel *selector, container Value, emit func(Value) bool) bool {
	switch isArray := container.firstByte() == '['; {
	case sel.kind == byWildcard:
		return s.eachEntry(container, emit)
	case sel.kind == byFilter:
		return s.eachEntry(container, func(e Value) bool {
			isTrue := s.test(sel.filter, e)
			return s.err == nil && (!isTrue || emit(e))
		})
	case sel.kind == byName && !isArray:
		m, ok := container.member(sel.label)
		return s.pass(m.start-container.start) && (!ok || emit(m))
	case sel.kind == byIndex && isArray:
		return s.applyIndex(sel.index, container, emit)
	case sel.kind == bySlice && isArray:
		return s.applySlice(sel.slice, container, emit)
	}
	return true
}

func (s *Search) applyIndex(i int, array Value, emit func(Value) bool) bool {
	if i < 0 {
		i += array.Len()
		if !s.pass(array.Size()) || i < 0 {
			return s.err == nil
		}
	}
	e, ok := array.Element(i)
	return s.pass(e.start-array.start) && (!ok || emit(e))
}

func (s *Search) applySlice(sl *slice, array Value, emit func(Value) bool) bool {
	lowest, count := sl.bounds(array.Len())
	if !s.pass(array.Size()) || count == 0 {
		return s.err == nil
	}
	var backward []uint32 // the offsets of the elements
	if sl.step < 0 {
		backward = make([]uint32, 0, min(count, MaxMatches))
	}
	i := 0
	for e := range array.ElementsFrom(lowest) {
		isSelected := i%sl.step == 0
		switch i++; {
		case !s.charge(0):
			return false
		case !isSelected:
			continue
		case sl.step > 0 && !emit(e):
			return false
		case sl.step < 0 && len(backward) == MaxMatches:
			s.err = ErrTooManyMatches
			return false
		case sl.step < 0:
			backward = append(backward, uint32(e.start))
		}
		if count--; count == 0 {
			break
		}
	}
	for _, start := range slices.Backward(backward) {
		if !emit(Value{text: array.text, head: int(start), start: int(start), depth: array.depth + 1}) {
			return false
		}
	}
	return true
}
