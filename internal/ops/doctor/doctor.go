// Package doctor diagnoses problems in a cluster and suggests fixes. It does no I/O: all findings are derived from a
// single observation.
package doctor

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// Finding is one result of a diagnosis.
type Finding struct {
	// Problem is true if something is wrong now, and false for a risk or an operation in progress.
	Problem bool   `json:"problem"`
	What    string `json:"what"`
	Advice  string `json:"advice,omitempty"` // empty if no action is needed
}

// checker collects the findings for one observation.
type exam struct {
	o          *target.Observation
	program    string
	partitions []target.Partition
	findings   []Finding
}

// Examine returns the findings for o, problems first. program is the prefix for commands suggested in the advice, such
// as "kubectl kv -n shop ".
func Examine(o *target.Observation, program string) []Finding {
	e := &exam{o: o, program: program, partitions: o.Partitions()}
	if o.Stopped && !slices.ContainsFunc(o.Nodes, func(n target.Node) bool { return n.Up() }) {
		e.operator()
		e.note("PROGRAM start", "the cluster is stopped: no nodes are running, and the data is kept on the volumes")
		return e.findings
	}
	for _, check := range []func(*exam){
		(*exam).coordinator, (*exam).nodes, (*exam).machines, (*exam).leaders, (*exam).copies, (*exam).damage,
		(*exam).room, (*exam).maps, (*exam).restarts, (*exam).lag, (*exam).zones, (*exam).durability, (*exam).versions,
		(*exam).access, (*exam).certificates, (*exam).backups,
	} {
		check(e)
	}
	slices.SortStableFunc(e.findings, func(a, b Finding) int {
		switch {
		case a.Problem == b.Problem:
			return 0
		case a.Problem:
			return -1
		default:
			return 1
		}
	})
	return e.findings
}

// Healthy reports whether none of the findings is a problem.
func Healthy(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return f.Problem })
}

func (e *exam) problem(advice, format string, args ...any) {
	e.findings = append(e.findings, Finding{Problem: true, What: fmt.Sprintf(format, args...), Advice: e.spell(advice)})
}

func (e *exam) note(advice, format string, args ...any) {
	e.findings = append(e.findings, Finding{What: fmt.Sprintf(format, args...), Advice: e.spell(advice)})
}

// isRebalancing reports whether replica moves are in progress, which can explain missing replicas.
func (e *exam) settling() bool {
	return e.o.Progress.MovesDone < e.o.Progress.MovesTotal
}

// joinNames joins names with commas and abbreviates long lists: "a, b and 3 more".
func list(names []string) string { return units.List(names, ", ") }
