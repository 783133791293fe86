package controller

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// finding describes a problem: a fault, or a part of the spec that cannot be honored. As an error, it marks a failure
// that the user can fix.
type finding struct{ reason, message string }

func (r finding) Error() string { return r.message }

// severity lists reasons from most to least severe. Reasons not listed describe a part of the spec that cannot be
// honored; they cause no harm and sort last.
var severity = []string{
	string(coordinator.ReasonDataLost),
	string(coordinator.ReasonQuorumLost),
	reasonPartitionsUnavailable,
	string(coordinator.ReasonRecordUnreadable),
	string(coordinator.ReasonStaleRecord),
	string(coordinator.ReasonForeignData),
	reasonVolumeLost,
	reasonPodsRefused,
	reasonNodesDown,
	reasonCopiesMissing,
	string(coordinator.ReasonReplicaRefused),
	reasonNodeProblems,
	string(coordinator.ReasonWaiting),
	reasonCertificateUnusable,
	reasonCredentialsUnusable,
	reasonImageTooOld,
	reasonUsersNotInForce,
	reasonCertificateExpires,
	reasonNotOurs,
	reasonApplyFailed,
}

func sortBySeverity(findings []finding) []finding {
	rank := func(r finding) int {
		if i := slices.Index(severity, r.reason); i >= 0 {
			return i
		}
		return len(severity)
	}
	slices.SortStableFunc(findings, func(a, b finding) int { return cmp.Compare(rank(a), rank(b)) })
	return findings
}

// summarizeFindings returns the message of the first finding followed by shortened messages of the rest, so that none
// is hidden.
func summarizeFindings(findings []finding) string {
	if len(findings) == 1 {
		return findings[0].message
	}
	var b strings.Builder
	b.WriteString(truncate(findings[0].message, 500))
	for i, f := range findings[1:] {
		if i == 0 {
			b.WriteString(". Besides: ")
		} else {
			b.WriteString("; ")
		}
		b.WriteString(f.reason + ": " + truncate(f.message, 150))
	}
	return b.String()
}

// truncate shortens a message to at most maxLen bytes.
func truncate(message string, maxLen int) string {
	if len(message) <= maxLen {
		return message
	}
	return strings.ToValidUTF8(message[:maxLen-3], "") + "..."
}

// degraded computes the Degraded condition: there is a problem that the work in progress will not resolve.
func (s conditionInput) degraded() conditionValue {
	switch {
	case s.deleting:
		return conditionFalse(reasonDeleting, "the cluster is being deleted")
	case s.maintenance.stopped:
		return conditionFalse(reasonStopped, "the cluster is stopped because spec.stopped is set")
	}
	if findings := s.findings(); len(findings) > 0 {
		return conditionTrue(findings[0].reason, "%s", summarizeFindings(findings))
	}
	switch {
	case s.result == nil:
		return s.notObserved()
	case s.restoring != nil:
		return conditionFalse(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !s.result.Initialized || s.maintenance.starting:
		return conditionFalse(reasonStarting, "%s", s.startingMessage())
	}
	if available := s.available(); available.status == metav1.ConditionUnknown {
		return available
	}
	return conditionFalse(reasonAsExpected, "no problems found")
}

// findings returns all problems, most severe first.
func (s conditionInput) findings() []finding {
	found := append(s.obstacles(), s.warnings...)
	add := func(reason, message string) { found = append(found, finding{reason, message}) }
	if s.result == nil {
		if s.coordinatorErr != "" {
			add(string(coordinator.ReasonRecordUnreadable), s.coordinatorErr)
		}
		return sortBySeverity(found)
	}
	available := s.available()
	if available.reason == reasonPartitionsUnavailable {
		add(available.reason, available.message)
	}
	if lost := s.unexpectedlyLost(); len(lost) > 0 {
		add(reasonVolumeLost, "the volume of "+joinLimited(lost)+" is lost; its replicas are being rebuilt from the other nodes")
	}
	down := s.down(available.status == metav1.ConditionUnknown)
	if len(down) > 0 {
		add(reasonNodesDown, joinLimited(down))
	}
	if missing := s.missingReplicas(); missing != "" && len(down) == 0 && s.maintenance.missingLong && !s.result.Progress.Active {
		add(reasonCopiesMissing, missing)
	}
	if problems := s.problems(); len(problems) > 0 {
		add(reasonNodeProblems, joinLimited(problems))
	}
	return sortBySeverity(found)
}

// obstacles returns the problems that keep the operator from converging on the spec, most severe first.
func (s conditionInput) obstacles() []finding {
	return sortBySeverity(append(slices.Clone(s.refusals), s.coordinatorBlockers()...))
}

// coordinatorBlockers returns the problems that block the coordinator and do not resolve by waiting, most severe first.
func (s conditionInput) coordinatorBlockers() (out []finding) {
	if s.result == nil {
		return nil
	}
	for _, b := range s.result.Blocked {
		switch b.Reason {
		case coordinator.ReasonWaitingForNodes, coordinator.ReasonUnavailable, coordinator.ReasonNodeUnknown, coordinator.ReasonPaused, coordinator.ReasonRestoring:
			continue
		case coordinator.ReasonWaiting:
			if !s.maintenance.waitsLong {
				continue
			}
		}
		out = append(out, finding{string(b.Reason), b.Message})
	}
	return sortBySeverity(out)
}

// unexpectedlyLost returns the members whose volume is lost, except those that the operator replaced on purpose.
func (s conditionInput) unexpectedlyLost() (out []string) {
	for _, m := range s.result.Members {
		if m.State == cluster.MemberLost && !s.maintenance.replaced[m.Node] {
			out = append(out, m.Name)
		}
	}
	return out
}
