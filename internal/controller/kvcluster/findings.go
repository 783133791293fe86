package kvcluster

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// severity lists reasons from most to least severe. Reasons not listed describe a part of the spec that cannot be
// honored; they cause no harm and sort last.
var severity = []string{
	reasonClaimsDeleted,
	reasonDataFound,
	reasonSuperseded,
	string(coordinator.ReasonDataLost),
	string(coordinator.ReasonQuorumLost),
	reasonPartitionsUnavailable,
	string(coordinator.ReasonRecordUnreadable),
	string(coordinator.ReasonStaleRecord),
	string(coordinator.ReasonForeignData),
	string(coordinator.ReasonVolumeAbandoned),
	reasonVolumeLost,
	reasonPodsRefused,
	reasonNodesDown,
	reasonNodesDisconnected,
	reasonCopiesMissing,
	string(coordinator.ReasonReplicaRefused),
	reasonWritesRejected,
	reasonKeysFillMemory,
	reasonNothingToEvict,
	reasonNodeProblems,
	string(coordinator.ReasonWaiting),
	reasonCertificateUnusable,
	condition.ReasonCredentialsUnusable,
	reasonImageTooOld,
	reasonImageUnusable,
	reasonUsersNotInForce,
	reasonCertificateExpires,
	reasonNotOurs,
	reasonApplyFailed,
}

func sortBySeverity(findings []condition.Finding) []condition.Finding {
	rank := func(r condition.Finding) int {
		if i := slices.Index(severity, r.Reason); i >= 0 {
			return i
		}
		return len(severity)
	}
	slices.SortStableFunc(findings, func(a, b condition.Finding) int { return cmp.Compare(rank(a), rank(b)) })
	return findings
}

// summarizeFindings returns the message of the first finding followed by shortened messages of the rest, so that none
// is hidden.
func summarizeFindings(findings []condition.Finding) string {
	if len(findings) == 1 {
		return findings[0].Message
	}
	var b strings.Builder
	b.WriteString(condition.Truncate(findings[0].Message, 700))
	for i, f := range findings[1:] {
		if i == 0 {
			b.WriteString(". Besides: ")
		} else {
			b.WriteString("; ")
		}
		b.WriteString(f.Reason + ": " + condition.Truncate(f.Message, 150))
	}
	return b.String()
}

// degraded computes the Degraded condition: there is a problem that the work in progress will not resolve.
func (in conditionInput) degraded() condition.Value {
	switch {
	case in.deletedClaims != nil && (in.maintenance.stopped || len(in.maintenance.rescueSteps) > 0):
		return condition.True(in.deletedClaims.Reason, "%s", in.deletedClaims.Message) // alone, so that no command is cut off
	case in.deleting:
		return condition.False(condition.ReasonDeleting, "the cluster is being deleted")
	case in.maintenance.stopped:
		return condition.False(reasonStopped, "the cluster is stopped because spec.stopped is set")
	}
	if findings := in.findings(); len(findings) > 0 {
		return condition.True(findings[0].Reason, "%s", summarizeFindings(findings))
	}
	switch {
	case in.result == nil:
		return in.notObserved()
	case in.restoring != nil:
		return condition.False(string(coordinator.ReasonRestoring), "%s", in.restoringMessage())
	case !in.result.Initialized || in.maintenance.starting:
		return condition.False(reasonStarting, "%s", in.startingMessage())
	}
	if available := in.available(); available.Status == metav1.ConditionUnknown {
		return available
	}
	return condition.False(reasonAsExpected, "no problems found")
}

// findings returns all problems, most severe first.
func (in conditionInput) findings() []condition.Finding {
	found := append(in.obstacles(), in.warnings...)
	add := func(reason, message string) {
		found = append(found, condition.Finding{Reason: reason, Message: message})
	}
	if in.deletedClaims != nil {
		found = append(found, *in.deletedClaims)
	}
	if in.result == nil {
		if in.coordinatorErr != "" {
			add(string(coordinator.ReasonRecordUnreadable), in.coordinatorErr)
		}
		return sortBySeverity(found)
	}
	available := in.available()
	if available.Reason == reasonPartitionsUnavailable {
		add(available.Reason, available.Message)
	}
	if lost := in.unexpectedlyLost(); len(lost) > 0 && !in.isBlockedBy(coordinator.ReasonDataLost, coordinator.ReasonQuorumLost,
		coordinator.ReasonVolumeAbandoned, reasonDataFound) {
		add(reasonVolumeLost, "the volume of "+joinLimited(lost)+" is lost; its replicas are being rebuilt from the other nodes")
	}
	down := in.down(available.Status == metav1.ConditionUnknown)
	if len(down) > 0 {
		add(reasonNodesDown, in.afterPendingClaims(joinLimited(down)))
	}
	if in.maintenance.disconnectedFor > podGrace {
		add(reasonNodesDisconnected, describeBrokenLinks(in.result, ""))
	}
	if missing := in.missingReplicas(); missing != "" && len(down) == 0 && in.maintenance.missingLong && !in.result.Progress.Active {
		add(reasonCopiesMissing, missing)
	}
	if len(in.memoryFull) > 0 {
		add(reasonWritesRejected, "writes fail with OOM, because the memory limit is reached on "+joinLimited(in.memoryFull)+
			": raise resources.limits.memory, delete keys, or add nodes in every zone")
	}
	if len(in.nothingToEvict) > 0 {
		add(reasonNothingToEvict, "writes fail with OOM, because keys that the eviction policies do not allow to evict fill the memory of "+
			joinLimited(in.nothingToEvict)+": give keys a TTL, use an allkeys policy, delete keys, or raise resources.limits.memory")
	}
	found = append(found, in.tiering.findings()...)
	if problems := in.problems(); len(problems) > 0 {
		add(reasonNodeProblems, joinLimited(problems))
	}
	if found = sortBySeverity(found); in.classMissing { // a claim that is merely unbound may be waiting for the scheduler
		return causeFirst(found, reasonStorageRefused, reasonNodesDown)
	}
	return found
}

// causeFirst moves the finding with the reason cause in front of the one with the reason effect, if there are both.
func causeFirst(findings []condition.Finding, cause, effect string) []condition.Finding {
	from := slices.IndexFunc(findings, func(f condition.Finding) bool { return f.Reason == cause })
	to := slices.IndexFunc(findings, func(f condition.Finding) bool { return f.Reason == effect })
	if to < 0 || from < to {
		return findings
	}
	return slices.Concat(findings[:to], findings[from:from+1], findings[to:from], findings[from+1:])
}

// obstacles returns the problems that keep the operator from converging on the spec, most severe first.
func (in conditionInput) obstacles() []condition.Finding {
	found := append(slices.Clone(in.refusals), in.coordinatorBlockers()...)
	if failing := in.failingSidecars(); len(failing) > 0 {
		found = append(found, condition.Findingf(reasonSidecarFailing, "%s", joinLimited(failing)))
	}
	return sortBySeverity(found)
}

// coordinatorBlockers returns the problems that block the coordinator and do not resolve by waiting, most severe first.
func (in conditionInput) coordinatorBlockers() (out []condition.Finding) {
	if in.result == nil {
		return nil
	}
	for _, b := range in.result.Blocked {
		switch b.Reason {
		case coordinator.ReasonWaitingForNodes, coordinator.ReasonUnavailable, coordinator.ReasonNodeUnknown, coordinator.ReasonPaused,
			coordinator.ReasonRestoring:
			continue
		case coordinator.ReasonWaiting:
			if !in.maintenance.waitsLong {
				continue
			}
		}
		out = append(out, condition.Finding{Reason: string(b.Reason), Message: b.Message})
	}
	return sortBySeverity(out)
}

// isBlockedBy reports whether the coordinator is blocked for one of the reasons.
func (in conditionInput) isBlockedBy(reasons ...coordinator.Reason) bool {
	return slices.ContainsFunc(in.result.Blocked, func(b coordinator.Blocked) bool { return slices.Contains(reasons, b.Reason) })
}

// unexpectedlyLost returns the members whose volume is lost, except those that the operator replaced on purpose.
func (in conditionInput) unexpectedlyLost() (out []string) {
	for _, m := range in.result.Members {
		if m.State == cluster.MemberLost && !in.maintenance.replaced[m.Node] {
			out = append(out, m.Name)
		}
	}
	return out
}
