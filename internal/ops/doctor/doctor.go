// Package doctor diagnoses a cluster from one observation, and does no I/O. It adds what a tool sees from outside to the findings of
// package health and of the operator.
package doctor

import (
	"slices"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// checker collects the findings for one observation.
type checker struct {
	o          *target.Observation
	commands   health.Commands
	partitions []target.Partition
	findings   []health.Finding
}

// Examine returns the findings for o, problems first. program is the prefix for commands suggested in the advice, such
// as "kubectl kv -n shop ".
func Examine(o *target.Observation, program string) []health.Finding {
	ch := &checker{o: o, commands: health.Commands{Program: program, Namespace: o.Namespace, Object: o.Object}, partitions: o.Partitions()}
	ch.checkOperator()
	if ch.checkStopped() || ch.checkCutOff() || ch.checkQuorumLoss() {
		return ch.findings // anything else would be a consequence
	}
	aboutOperator := len(ch.findings)
	for _, check := range []func(){
		ch.checkCoordinator, ch.checkNodes, ch.checkNodeReports, ch.checkBlockedDrains, ch.checkLeaders, ch.checkReplication,
		ch.checkCapacity, ch.checkClusterMaps, ch.checkRestarts, ch.checkLag, ch.checkZones, ch.checkReplicationFactor,
		ch.checkVersions, ch.checkAccess, ch.checkCertificates, ch.checkBackups, ch.checkTime, ch.checkStandby, ch.checkOrigin,
		ch.checkMachines, ch.checkTraffic, ch.checkMerges, ch.checkStandbyBalance, ch.checkConditionalWrites,
	} {
		check()
	}
	// An operator that is away comes first, because its reports may be outdated and no other fix takes effect without it.
	findings := slices.Concat(ch.findings[:aboutOperator], health.Merge(ch.reported(), ch.findings[aboutOperator:]))
	slices.SortStableFunc(findings, func(a, b health.Finding) int {
		switch {
		case a.Problem == b.Problem:
			return 0
		case a.Problem:
			return -1
		default:
			return 1
		}
	})
	return findings
}

// problem adds a problem that no condition reports. row selects its advice, and may be empty.
func (ch *checker) problem(row, format string, args ...any) {
	ch.add(health.Problemf("", format, args...).In(row))
}

// note is like problem, for a finding that is no problem.
func (ch *checker) note(row, format string, args ...any) {
	ch.add(health.Notef("", format, args...).In(row))
}

// add adds a finding with its advice. If it has a reason, it replaces what the operator or the coordinator reports for that reason.
func (ch *checker) add(f health.Finding) { ch.addAbout(health.Subject{}, f) }

// addAbout is like add, for advice that names its subject.
func (ch *checker) addAbout(s health.Subject, f health.Finding) {
	ch.findings = append(ch.findings, ch.commands.About(s).Advise(f))
}

// addFrom adds a problem whose reason is from the given table. The finding lacks the reason, which means something else to the operator.
func (ch *checker) addFrom(table health.Table, reason, format string, args ...any) {
	f := health.Problemf("", format, args...)
	f.Advice = ch.commands.Advice(reason, table)
	ch.findings = append(ch.findings, f)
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
