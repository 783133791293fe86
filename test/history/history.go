// Package history checks client histories for linearizability: whether the operations can be ordered, each at an
// instant between its call and its return, so that a single copy of the data would have given the same replies.
//
// The search is done by porcupine (Wing and Gong 1993, Lowe 2017). This package supplies the model of ringkv's
// commands.
package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// Outcome is what the client knows about a finished operation.
type Outcome uint8

// The outcomes.
const (
	Answered Outcome = iota // the reply is known
	Unknown                 // it may have been applied, or may still be
	Refused                 // it was definitely not applied
)

func (o Outcome) String() string { return [...]string{"ok", "unknown", "refused"}[o] }

// Operation is one or more commands that a client ran atomically: they take effect at one instant or not at all.
type Operation struct {
	Client   int
	Commands [][]string
	// If GuardKey is set, the commands run only if that key has the value Guard, which the client read earlier. An
	// empty Guard requires the key to be absent.
	GuardKey, Guard string
	Outcome         Outcome
	// Reply is the concatenated RESP2 replies of all commands, or NotMet if the guard failed.
	Reply        string
	Call, Return int64 // nanoseconds; Return is ignored if the outcome is unknown
	// AppliedBy is the time by which an operation with an unknown outcome is known to have taken effect. If 0, it may
	// take effect at any time or never.
	AppliedBy int64
	// Step, if set, replaces the built-in model. It reports whether the reply is valid in state and returns the next
	// state. The initial state is State(""). It must be set for all operations of a history or for none.
	Step func(state any) (fits bool, next any)
}

// NotMet is the reply to an operation whose guard failed.
const NotMet = "guard not met"

func (o *Operation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "client %d, %.4f to %.4f: ", o.Client, time.Duration(o.Call).Seconds(), time.Duration(o.Return).Seconds())
	if o.GuardKey != "" {
		fmt.Fprintf(&b, "if %s is %q: ", o.GuardKey, o.Guard)
	}
	for i, c := range o.Commands {
		if i > 0 {
			b.WriteString("; ")
		}
		b.WriteString(strings.Join(c, " "))
	}
	fmt.Fprintf(&b, " -> %s %q", o.Outcome, o.Reply)
	return b.String()
}

// Apply executes the operation on s.
func (o *Operation) Apply(s State) (reply string, next State) {
	if o.GuardKey != "" && s.Get(o.GuardKey) != o.Guard {
		return NotMet, s
	}
	next = s
	for _, c := range o.Commands {
		var r string
		r, next = Execute(next, c)
		reply += r
	}
	return reply, next
}

// Writes reports whether the operation contains a write command.
func (o *Operation) Writes() bool {
	return slices.ContainsFunc(o.Commands, func(c []string) bool { return !slices.Contains(reads, c[0]) })
}

var model = porcupine.Model{
	Init: func() any { return State("") },
	Step: func(s, in, _ any) (bool, any) {
		o := in.(*Operation)
		if o.Step != nil {
			return o.Step(s)
		}
		reply, next := o.Apply(s.(State))
		return o.Outcome != Answered || o.Reply == reply, next
	},
}

// Verdict is the result of a check.
type Verdict uint8

// The verdicts.
const (
	Linearizable Verdict = iota
	Illegal
	Undecided // the search timed out
)

// Check checks a history for linearizability. No operation outside the history may touch its keys. A search that
// exceeds timeout is abandoned.
//
// EXEC may abort spuriously when the watched key is absent and another key was deleted. This is rare, so one such abort
// per history is tolerated.
func Check(operations []*Operation, timeout time.Duration) Verdict {
	verdict := search(operations, timeout)
	for i, o := range operations {
		if verdict != Illegal {
			break
		}
		if o.GuardKey != "" && o.Guard == "" && o.Outcome == Answered && o.Reply == NotMet &&
			search(slices.Concat(operations[:i], operations[i+1:]), timeout) == Linearizable {
			verdict = Linearizable
		}
	}
	return verdict
}

func search(operations []*Operation, timeout time.Duration) Verdict {
	history := make([]porcupine.Operation, 0, len(operations))
	for _, o := range operations {
		p := porcupine.Operation{ClientId: o.Client, Input: o, Call: o.Call, Return: math.MaxInt64}
		switch {
		case o.Outcome == Answered:
			p.Return = o.Return
		case o.Outcome == Refused || !o.Writes():
			continue
		case o.AppliedBy > 0:
			p.Return = o.AppliedBy
		}
		history = append(history, p)
	}
	switch porcupine.CheckOperationsTimeout(model, history, timeout) {
	case porcupine.Ok:
		return Linearizable
	case porcupine.Illegal:
		return Illegal
	}
	return Undecided
}

// Explain returns the last operations of the shortest illegal prefix of a history, one per line.
func Explain(operations []*Operation, timeout time.Duration) string {
	ordered := slices.Clone(operations)
	slices.SortStableFunc(ordered, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
	low, high := 0, len(ordered)
	for low < high {
		if middle := (low + high) / 2; Check(ordered[:middle], timeout) == Illegal {
			high = middle
		} else {
			low = middle + 1
		}
	}
	const context = 16
	var b strings.Builder
	for _, o := range ordered[max(0, low-context):min(low, len(ordered))] {
		fmt.Fprintf(&b, "  %v\n", o)
	}
	return b.String()
}
