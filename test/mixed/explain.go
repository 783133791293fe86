package mixed

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/test/history"
)

// ending returns the last n steps of the longest valid order, and the steps that real-time order allows next.
func (s *search) ending(n int) (last, stuck []*step) {
	for p := s.furthest; p.last != nil && len(last) < n; p = p.before {
		last = append(last, p.last)
	}
	slices.Reverse(last)
	left := slices.DeleteFunc(slices.Clone(s.steps), func(st *step) bool { return s.furthest.placed.Bit(st.id) == 1 })
	deadline := int64(math.MaxInt64)
	for _, st := range left {
		deadline = min(deadline, st.deadline())
	}
	return last, slices.DeleteFunc(left, func(st *step) bool { return int64(st.op.sent) > deadline })
}

// explain shows the end of the longest valid order, and why no step can follow it.
func (s *search) explain() string {
	p := s.furthest
	last, stuck := s.ending(14)
	lines := []string{
		fmt.Sprintf("The longest valid order has %d of %d steps (#n is the position in a pipeline). It ends with:", p.answered, len(s.steps)),
	}
	for _, st := range last {
		lines = append(lines, "  "+st.op.String())
	}
	lines = append(lines, "That leaves "+p.states[0].describe(&s.set.names)+". None of these can come next:")
	for _, st := range stuck {
		why := ""
		if id := p.waitsFor(st); id >= 0 {
			why = fmt.Sprintf("it must follow #%d", len(s.steps[id].op.predecessors)+1)
		} else {
			st.results(&p.states[0], s.rules, func(reply string, _ *state) { why = "the model answers " + reply })
		}
		lines = append(lines, fmt.Sprintf("  %v\n      %s", st.op, why))
	}
	return strings.Join(lines, "\n")
}

// explainOrder explains a history that is valid only if pipelines may be reordered. Near the point where the search got
// stuck, it drops the ordering constraints one pair of commands at a time, and reports the pairs that the failure
// depends on.
func (s *search) explainOrder() string {
	const window = 30 // steps
	type pair struct{ first, second *operation }
	waived, seen := map[pair]bool{}, map[*operation]bool{}
	ordered := func(a, b *operation) bool { return !waived[pair{a, b}] }
	var lines []string
	tried := 0
	for _, st := range slices.Concat(s.ending(window)) {
		b := st.op
		if seen[b] {
			continue
		}
		seen[b] = true
		for _, a := range b.predecessors {
			if !ordered(a, b) || tried > 10*searchBudget {
				continue
			}
			waived[pair{a, b}] = true
			without := newSearch(s.set, s.rules, ordered)
			if without.run() == history.Linearizable || without.furthest.answered > s.furthest.answered+window { // or a later failure
				delete(waived, pair{a, b})
				lines = append(lines, fmt.Sprintf("Suspect: %v\n   sent after %v", b, a))
			}
			tried += without.tried
		}
	}
	return strings.Join(append(lines, s.explain()), "\n")
}
