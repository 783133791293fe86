package kvcluster

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// checkNodes returns the findings that every program derives from the nodes' status. A node that the coordinator has rejected, for
// example because it belongs to another cluster, counts as not responding.
func (s *scope) checkNodes() []health.Finding {
	if s.result == nil {
		return nil
	}
	o := health.Observation{Format: s.logFormat(), HoldFormat: s.kvc.Spec.HoldFormat}
	for _, name := range s.podNames() {
		node := health.Node{Name: name}
		status, ok := s.nodeStatuses[name]
		if ok && slices.ContainsFunc(s.result.Members, func(m coordinator.MemberStatus) bool { return m.Name == name && m.Up }) {
			node.Status = &status
		}
		o.Nodes = append(o.Nodes, node)
	}
	if s.maintenance.disconnectedFor > podGrace {
		o.BrokenLinks = s.result.Health.BrokenLinks
	}
	return health.Check(o, health.Commands{
		Program:   fmt.Sprintf("kubectl kv -n %s --cluster %s ", s.kvc.Namespace, s.kvc.Name),
		Namespace: s.kvc.Namespace, Object: "kvcluster/" + s.kvc.Name,
	})
}

// hungQuorum returns the finding that a partition has a leader, but no quorum whose disks respond, or nil.
func (in conditionInput) hungQuorum() *health.Finding {
	for i, f := range in.nodeFindings {
		if f.Reason == health.DisksSlow && f.StopsWrites {
			return &in.nodeFindings[i]
		}
	}
	return nil
}

// notice returns a True condition for the finding with the given reason, or nil if there is none.
func notice(findings []health.Finding, reason string) *condition.Value {
	for _, f := range findings {
		if f.Reason == reason {
			return new(condition.True(reason, "%s", withAdvice(f)))
		}
	}
	return nil
}

func withAdvice(f health.Finding) string {
	if f.Advice == "" {
		return f.Message
	}
	return f.Message + "; " + f.Advice
}

// problemsByReason returns the problems among findings, with one entry per reason, so that many nodes do not crowd out other reasons.
func problemsByReason(findings []health.Finding) (out []health.Finding) {
	messages := map[string][]string{}
	for _, f := range findings {
		if !f.Problem {
			continue
		}
		if messages[f.Reason] == nil {
			out = append(out, f)
		}
		messages[f.Reason] = append(messages[f.Reason], f.Message)
	}
	for i, f := range out {
		out[i].Message = joinLimited(messages[f.Reason])
	}
	return out
}

// summarizeFindings returns the message of the first finding followed by shortened messages of the rest, so that none
// is hidden. It is for people: programs read status.problems.
func summarizeFindings(findings []health.Finding) string {
	if len(findings) == 1 {
		return withAdvice(findings[0])
	}
	var b strings.Builder
	b.WriteString(condition.Truncate(withAdvice(findings[0]), 700))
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

// degradations returns the problems that make the cluster Degraded, most severe first.
func (in conditionInput) degradations() []health.Finding {
	switch {
	case in.deletedClaims != nil && (in.maintenance.stopped || len(in.maintenance.rescueSteps) > 0):
		return []health.Finding{*in.deletedClaims} // alone, so that no command is cut off
	case in.deleting, in.maintenance.stopped:
		return nil
	}
	return in.findings()
}

// degraded computes the Degraded condition: there is a problem that the work in progress will not resolve.
func (in conditionInput) degraded() condition.Value {
	switch problems := in.degradations(); {
	case len(problems) > 0:
		return condition.True(problems[0].Reason, "%s", summarizeFindings(problems))
	case in.deleting:
		return condition.False(health.Deleting, "the cluster is being deleted")
	case in.maintenance.stopped:
		return condition.False(health.Stopped, "the cluster is stopped because spec.stopped is set")
	case in.result == nil:
		return in.notObserved()
	case in.restoring != nil:
		return condition.False(health.Restoring, "%s", in.restoringMessage())
	case !in.result.Initialized || in.maintenance.starting:
		return condition.False(health.Starting, "%s", in.startingMessage())
	}
	if available := in.available(); available.Status == metav1.ConditionUnknown {
		return available
	}
	return condition.False(health.AsExpected, "no problems found")
}

// findings returns all problems, most severe first.
func (in conditionInput) findings() []health.Finding {
	found := append(in.obstacles(), in.warnings...)
	add := func(reason, message string) {
		found = append(found, health.Problemf(reason, "%s", message))
	}
	if in.deletedClaims != nil {
		found = append(found, *in.deletedClaims)
	}
	if in.result == nil {
		if in.coordinatorErr != "" {
			add(health.RecordUnreadable, in.coordinatorErr)
		}
		return health.SortBySeverity(found)
	}
	available := in.available()
	if available.Reason == health.PartitionsUnavailable {
		add(available.Reason, available.Message)
	}
	if lost := in.unexpectedlyLost(); len(lost) > 0 && !in.isBlockedBy(coordinator.ReasonDataLost, coordinator.ReasonQuorumLost,
		coordinator.ReasonVolumeAbandoned, health.DataFound) {
		add(health.VolumeLost, "the volume of "+joinLimited(lost)+" is lost; its replicas are being rebuilt from the other nodes")
	}
	down := in.down(available.Status == metav1.ConditionUnknown)
	if len(down) > 0 {
		add(health.NodesDown, in.afterPendingClaims(joinLimited(down)))
	}
	if missing := in.missingReplicas(); missing != "" && len(down) == 0 && in.maintenance.missingLong && !in.result.Progress.Active {
		add(health.CopiesMissing, missing)
	}
	found = append(found, problemsByReason(in.nodeFindings)...)
	found = health.SortBySeverity(found)
	if in.classMissing { // a claim that is merely unbound may be waiting for the scheduler
		return causeFirst(found, health.StorageRefused, health.NodesDown)
	}
	return found
}

// causeFirst moves the finding with the reason cause in front of the one with the reason effect, if there are both.
func causeFirst(findings []health.Finding, cause, effect string) []health.Finding {
	from := slices.IndexFunc(findings, func(f health.Finding) bool { return f.Reason == cause })
	to := slices.IndexFunc(findings, func(f health.Finding) bool { return f.Reason == effect })
	if to < 0 || from < to {
		return findings
	}
	return slices.Concat(findings[:to], findings[from:from+1], findings[to:from], findings[from+1:])
}

// obstacles returns the problems that keep the operator from converging on the spec, most severe first.
func (in conditionInput) obstacles() []health.Finding {
	found := append(slices.Clone(in.refusals), in.coordinatorBlockers()...)
	if failing := in.failingSidecars(); len(failing) > 0 {
		found = append(found, health.Problemf(health.SidecarFailing, "%s", joinLimited(failing)))
	}
	return health.SortBySeverity(found)
}

// coordinatorBlockers returns the problems that block the coordinator and do not resolve by waiting, most severe first.
func (in conditionInput) coordinatorBlockers() (out []health.Finding) {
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
		out = append(out, health.FromBlocked(b))
	}
	return health.SortBySeverity(out)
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
