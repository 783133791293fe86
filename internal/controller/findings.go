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
type refusal struct{ reason, message string }

func (r refusal) Error() string { return r.message }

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

func worstFirst(findings []refusal) []refusal {
	rank := func(r refusal) int {
		if i := slices.Index(severity, r.reason); i >= 0 {
			return i
		}
		return len(severity)
	}
	slices.SortStableFunc(findings, func(a, b refusal) int { return cmp.Compare(rank(a), rank(b)) })
	return findings
}

// summarizeFindings returns the message of the first finding followed by shortened messages of the rest, so that none
// is hidden.
func inWords(findings []refusal) string {
	if len(findings) == 1 {
		return findings[0].message
	}
	var b strings.Builder
	b.WriteString(cut(findings[0].message, 500))
	for i, f := range findings[1:] {
		if i == 0 {
			b.WriteString(". Besides: ")
		} else {
			b.WriteString("; ")
		}
		b.WriteString(f.reason + ": " + cut(f.message, 150))
	}
	return b.String()
}

// truncate shortens a message to at most maxLen bytes.
func cut(message string, longest int) string {
	if len(message) <= longest {
		return message
	}
	return strings.ToValidUTF8(message[:longest-3], "") + "..."
}

// degraded computes the Degraded condition: there is a problem that the work in progress will not resolve.
func (s situation) degraded() verdict {
	switch {
	case s.deleting:
		return no(reasonDeleting, "the cluster is being deleted")
	case s.restart.stopped:
		return no(reasonStopped, "the cluster is stopped because spec.stopped is set")
	}
	if findings := s.findings(); len(findings) > 0 {
		return yes(findings[0].reason, "%s", inWords(findings))
	}
	switch {
	case s.plane == nil:
		return s.notObserved()
	case s.restoring != nil:
		return no(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !s.plane.Initialized || s.restart.starting:
		return no(reasonStarting, "%s", s.startingMessage())
	}
	if available := s.available(); available.status == metav1.ConditionUnknown {
		return available
	}
	return no(reasonAsExpected, "no problems found")
}

// findings returns all problems, most severe first.
func (s situation) findings() []refusal {
	found := append(s.obstacles(), s.warnings...)
	add := func(reason, message string) { found = append(found, refusal{reason, message}) }
	if s.plane == nil {
		if s.planeErr != "" {
			add(string(coordinator.ReasonRecordUnreadable), s.planeErr)
		}
		return worstFirst(found)
	}
	available := s.available()
	if available.reason == reasonPartitionsUnavailable {
		add(available.reason, available.message)
	}
	if lost := s.unexpectedlyLost(); len(lost) > 0 {
		add(reasonVolumeLost, "the volume of "+list(lost)+" is lost; its replicas are being rebuilt from the other nodes")
	}
	down := s.down(available.status == metav1.ConditionUnknown)
	if len(down) > 0 {
		add(reasonNodesDown, list(down))
	}
	if missing := s.missingCopies(); missing != "" && len(down) == 0 && s.restart.missingLong && !s.plane.Progress.Active {
		add(reasonCopiesMissing, missing)
	}
	if problems := s.problems(); len(problems) > 0 {
		add(reasonNodeProblems, list(problems))
	}
	return worstFirst(found)
}

// obstacles returns the problems that keep the operator from converging on the spec, most severe first.
func (s situation) obstacles() []refusal {
	return worstFirst(append(slices.Clone(s.refusals), s.stuck()...))
}

// coordinatorBlockers returns the problems that block the coordinator and do not resolve by waiting, most severe first.
func (s situation) stuck() (out []refusal) {
	if s.plane == nil {
		return nil
	}
	for _, b := range s.plane.Blocked {
		switch b.Reason {
		case coordinator.ReasonWaitingForNodes, coordinator.ReasonUnavailable, coordinator.ReasonNodeUnknown, coordinator.ReasonPaused, coordinator.ReasonRestoring:
			continue
		case coordinator.ReasonWaiting:
			if !s.restart.waitsLong {
				continue
			}
		}
		out = append(out, refusal{string(b.Reason), b.Message})
	}
	return worstFirst(out)
}

// unexpectedlyLost returns the members whose volume is lost, except those that the operator replaced on purpose.
func (s situation) unexpectedlyLost() (out []string) {
	for _, m := range s.plane.Members {
		if m.State == cluster.MemberLost && !s.restart.replaced[m.Node] {
			out = append(out, m.Name)
		}
	}
	return out
}
