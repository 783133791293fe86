package mixed

import (
	"fmt"
	"hash/maphash"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/ringkv/ringkv/test/history"
)

// searchBudget is the number of steps that the search may try for one history, about a second's worth. It is a count
// rather than a timeout so that a simulated run always reaches the same verdict.
const searchBudget = 400_000

// Check checks the history of the key set and adds it to the summary. The error explains any violation. No request on
// the set may be in flight.
func (s *KeySet) Check(rules Rules, summary *Summary) error {
	summary.count(s.operations)
	for _, o := range s.operations {
		if o.outcome == history.Refused && !isRefusal(o.reply) {
			return fmt.Errorf("a client got an error that is not meant for it: %v", o)
		}
	}
	ordered := newSearch(s, rules, func(_, _ *operation) bool { return true })
	switch ordered.run() {
	case history.Linearizable:
		return nil
	case history.Undecided:
		summary.Undecided++
		return nil
	}
	switch unordered := newSearch(s, rules, func(_, _ *operation) bool { return false }); unordered.run() {
	case history.Linearizable:
		return fmt.Errorf("the commands of a pipeline took effect out of order\n%s", ordered.explainOrder())
	case history.Illegal:
		return fmt.Errorf("the history is not strictly serializable, even if pipelines may be reordered\n%s", unordered.explain())
	}
	return fmt.Errorf("the history is not strictly serializable\n%s", ordered.explain())
}

// isRefusal reports whether reply is a documented error for a command that was not executed.
func isRefusal(reply string) bool {
	reply = strings.TrimPrefix(reply, "-EXECABORT Transaction discarded because of: ")
	code, _, _ := strings.Cut(strings.TrimPrefix(reply, "-"), " ")
	return slices.Contains([]string{"CLUSTERDOWN", "LOADING", "TRYAGAIN", "OOM", "DISKFULL"}, code)
}

// search looks for a valid order of steps with porcupine.
type search struct {
	set      *KeySet
	rules    Rules
	steps    []*step
	tried    int
	furthest *prefix
}

// prefix is a valid order of some of the steps.
type prefix struct {
	states   []state // the states that it may lead to
	placed   big.Int // a bit for each step
	answered int     // how many of its steps have a known outcome
	last     *step
	before   *prefix
}

func newSearch(set *KeySet, rules Rules, ordered func(a, b *operation) bool) *search {
	return &search{set: set, rules: rules, steps: stepsOf(set.operations, ordered), furthest: &prefix{states: []state{{}}}}
}

func (s *search) run() history.Verdict {
	operations := make([]porcupine.Operation, len(s.steps))
	for i, st := range s.steps {
		operations[i] = porcupine.Operation{ClientId: st.op.client, Input: st, Call: int64(st.op.sent), Return: st.deadline()}
	}
	empty, seed := s.furthest, maphash.MakeSeed()
	model := porcupine.Model{
		Init: func() any { return empty },
		Step: func(p, st, _ any) (bool, any) {
			next := s.extend(p.(*prefix), st.(*step))
			return next != nil, next
		},
		// Porcupine compares only prefixes that have the same steps.
		Equal: func(a, b any) bool {
			x, y := a.(*prefix).states, b.(*prefix).states
			return len(x) == len(y) && !slices.ContainsFunc(x, func(st state) bool { return !slices.Contains(y, st) })
		},
		Hash: func(p any) (sum uint64) {
			for _, st := range p.(*prefix).states {
				sum += maphash.Comparable(seed, st)
			}
			return sum
		},
	}
	switch {
	case porcupine.CheckOperations(model, operations):
		return history.Linearizable
	case s.tried > searchBudget:
		return history.Undecided
	}
	return history.Illegal
}

// deadline returns the latest time at which the step can take effect. A step with an unknown outcome may be ordered
// after all others, which is equivalent to never taking effect.
func (s *step) deadline() int64 {
	if s.op.outcome != history.Answered {
		return math.MaxInt64
	}
	return int64(s.op.answered)
}

// waitsFor returns a step that must precede st and is not placed yet, or -1.
func (p *prefix) waitsFor(st *step) int {
	for _, id := range st.after {
		if p.placed.Bit(id) == 0 {
			return id
		}
	}
	return -1
}

// extend returns the prefix with one more step, or nil if the step cannot come next.
func (s *search) extend(p *prefix, st *step) *prefix {
	if p.waitsFor(st) >= 0 {
		return nil
	}
	if s.tried += len(p.states); s.tried > searchBudget {
		return nil
	}
	known := st.op.outcome == history.Answered
	var states []state
	for i := range p.states {
		st.results(&p.states[i], s.rules, func(reply string, next *state) {
			if (!known || reply == st.reply) && !slices.Contains(states, *next) {
				states = append(states, *next)
			}
		})
	}
	if len(states) == 0 {
		return nil
	}
	next := &prefix{states: states, answered: p.answered, last: st, before: p}
	next.placed.SetBit(&p.placed, st.id, 1)
	if known {
		next.answered++
	}
	if next.answered > s.furthest.answered {
		s.furthest = next
	}
	return next
}
