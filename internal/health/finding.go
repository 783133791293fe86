// Package health is the model of a cluster's health that the operator, kvctl and the console share. It does no I/O.
//
// A Finding is one thing that is wrong or worth knowing. Its reason selects a Row, which says how severe it is, what it means and what
// to do. Conditions, doctor and docs/operate/troubleshoot.md all take that from the same row. A check that knows the cause selects a row of
// Situations instead.
//
// Findings have three sources, because no program sees everything:
//
//	Check             what the nodes say about themselves; every program calls it
//	the operator      Kubernetes objects, the coordinator's decisions, and how long a fault has lasted
//	package doctor    what a tool sees from outside at one moment, even if the operator is down
//
// The operator publishes its findings in status.problems, and doctor combines them with its own in Merge.
//
// To report a new fault of a node, add a reason, its row in Problems, and a check to Check. Then run make generate.
package health

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Finding is a fault, a risk or an operation in progress. As an error, it marks a failure that the user can fix. Its JSON form is the
// output of kvctl doctor.
type Finding struct {
	// Reason is empty if no condition reports such a finding.
	Reason string `json:"-"`
	// Problem is true if something is wrong now, and false for a risk or an operation in progress.
	Problem bool   `json:"problem"`
	Message string `json:"what"`
	Advice  string `json:"advice,omitempty"` // empty if no action is needed, or if the message names it
	// Situation, if it is set, selects the advice instead of Reason; see Situations.
	Situation string `json:"-"`
	// StopsWrites is set for a problem that makes writes fail in a partition although it has a leader.
	StopsWrites bool `json:"-"`
	// NamesKeys is set if the texts have parts of key names.
	NamesKeys bool `json:"-"`
}

// Problemf returns a problem with a formatted message.
func Problemf(reason, format string, args ...any) Finding {
	return Finding{Reason: reason, Problem: true, Message: fmt.Sprintf(format, args...)}
}

// outagef returns a problem that stops writes.
func outagef(reason, format string, args ...any) Finding {
	f := Problemf(reason, format, args...)
	f.StopsWrites = true
	return f
}

// Notef returns a finding that is no problem, with a formatted message.
func Notef(reason, format string, args ...any) Finding {
	return Finding{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// In returns f with a Situation.
func (f Finding) In(situation string) Finding {
	f.Situation = situation
	return f
}

// FromBlocked returns an obstacle of the coordinator as a problem.
func FromBlocked(b coordinator.Blocked) Finding { return Problemf(string(b.Reason), "%s", b.Message) }

func (f Finding) Error() string { return f.Message }

// AsFinding returns the Finding in err's chain, or nil.
func AsFinding(err error) *Finding {
	if f, ok := errors.AsType[Finding](err); ok {
		return &f
	}
	return nil
}

// Line returns f as "Reason: message", which is how a coordinator's status and status.rebalance.blocked carry it.
func (f Finding) Line() string {
	if f.Reason == "" {
		return f.Message
	}
	return f.Reason + ": " + f.Message
}

// FromLine returns the problem whose Line is line. A line without a known reason, such as an error, becomes the message.
func FromLine(line string) Finding {
	reason, message, ok := strings.Cut(line, ": ")
	if !ok || lookup(reason) == nil {
		return Problemf("", "%s", line)
	}
	return Problemf(reason, "%s", message)
}

// Healthy reports whether none of the findings is a problem.
func Healthy(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return f.Problem })
}

// SortBySeverity sorts findings in the order of Problems, and returns them. Other reasons come last.
func SortBySeverity(findings []Finding) []Finding {
	rank := func(f Finding) int {
		i := Problems.index(f.Reason)
		if i < 0 {
			return len(Problems)
		}
		return i
	}
	slices.SortStableFunc(findings, func(a, b Finding) int { return cmp.Compare(rank(a), rank(b)) })
	return findings
}

// Merge returns the findings that another program has reported, followed by the caller's own, with each reason from only one of them.
// The caller's problems win, because they are more recent and detailed. Its notes yield, so that merging never hides a problem.
func Merge(reported, own []Finding) []Finding {
	reported = slices.DeleteFunc(slices.Clone(reported), func(f Finding) bool { return hasProblem(own, f.Reason) })
	own = slices.DeleteFunc(slices.Clone(own), func(f Finding) bool { return hasProblem(reported, f.Reason) })
	return append(reported, own...)
}

// hasProblem reports whether one of the findings is a problem that has the same row as reason.
func hasProblem(findings []Finding, reason string) bool {
	row := lookup(reason)
	return row != nil && slices.ContainsFunc(findings, func(f Finding) bool { return f.Problem && row.has(f.Reason) })
}
