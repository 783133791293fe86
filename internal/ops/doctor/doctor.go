// Package doctor diagnoses problems in a cluster and suggests fixes. It does no I/O: all findings are derived from a
// single observation.
package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// Finding is one result of a diagnosis.
type Finding struct {
	// Problem is true if something is wrong now, and false for a risk or an operation in progress.
	Problem bool   `json:"problem"`
	What    string `json:"what"`
	Advice  string `json:"advice,omitempty"` // empty if no action is needed
	// NamesKeys is set if the texts have parts of key names.
	NamesKeys bool `json:"-"`
}

// checker collects the findings for one observation.
type checker struct {
	o          *target.Observation
	program    string
	partitions []target.Partition
	findings   []Finding
}

// Examine returns the findings for o, problems first. program is the prefix for commands suggested in the advice, such
// as "kubectl kv -n shop ".
func Examine(o *target.Observation, program string) []Finding {
	e := &checker{o: o, program: program, partitions: o.Partitions()}
	if o.Stopped && !slices.ContainsFunc(o.Nodes, func(n target.Node) bool { return n.Up() }) {
		e.checkOperator()
		deleted := e.blockedBy("ClaimsDeleted")
		if deleted != "" {
			e.problem("PROGRAM start", "%s", deleted)
			return e.findings
		}
		e.note("PROGRAM start", "the cluster is stopped: no nodes are running, and the data is kept on the volumes")
		return e.findings
	}
	if down := e.cutOffNodes(); len(down) > 0 {
		e.problem("try again; if it persists, check that this works: KUBECTL port-forward "+down[0].Name+" 7000",
			"cannot reach %d of %d nodes from here, although the operator reports the cluster as available: %v",
			len(down), len(o.Nodes), down[0].Err)
		return e.findings
	}
	if e.checkQuorumLoss() {
		return e.findings
	}
	for _, check := range []func(*checker){
		(*checker).checkCoordinator, (*checker).checkNodes, (*checker).checkLinks, (*checker).checkBlockedDrains, (*checker).checkLeaders,
		(*checker).checkReplication, (*checker).checkCorruption, (*checker).checkCapacity, (*checker).checkClusterMaps,
		(*checker).checkRestarts, (*checker).checkLag, (*checker).checkZones, (*checker).checkReplicationFactor,
		(*checker).checkVersions, (*checker).checkAccess, (*checker).checkCertificates, (*checker).checkBackups,
		(*checker).checkTime, (*checker).checkStandby, (*checker).checkOrigin,
		(*checker).checkMachines, (*checker).checkFormat, (*checker).checkTraffic, (*checker).checkMerges,
		(*checker).checkStandbyBalance,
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

func (ch *checker) problem(advice, format string, args ...any) {
	ch.findings = append(ch.findings, Finding{Problem: true, What: fmt.Sprintf(format, args...), Advice: ch.expandCommands(advice)})
}

func (ch *checker) note(advice, format string, args ...any) {
	ch.findings = append(ch.findings, Finding{What: fmt.Sprintf(format, args...), Advice: ch.expandCommands(advice)})
}

// blockedBy returns the coordinator's or operator's message that starts with a reason, or "".
func (ch *checker) blockedBy(reason string) string {
	for _, message := range ch.o.Blocked {
		if strings.HasPrefix(message, reason+": ") {
			return message
		}
	}
	return ""
}

// isRebalancing reports whether replica moves are in progress, which can explain missing replicas.
func (ch *checker) isRebalancing() bool {
	return ch.o.Progress.MovesDone < ch.o.Progress.MovesTotal
}

// joinNames joins names with commas and abbreviates long lists: "a, b and 3 more".
func joinNames(names []string) string { return units.List(names, ", ") }

// namePartitions lists partitions so that an ID does not read as a count.
func namePartitions(ids []string) string {
	if len(ids) == 1 {
		return "partition " + ids[0]
	}
	return "partitions " + joinNames(ids)
}
