package kvcluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/units"
)

// unreachableReadyPods describes the members whose pods are ready but do not respond to the operator, or returns "". In
// that case the operator itself may be partitioned.
func (in conditionInput) unreachableReadyPods() string {
	var names []string
	for _, m := range in.result.Members {
		if m.State == "" || m.State == cluster.MemberLost || m.Up { // the pod of a lost member runs its successor
			continue
		}
		if pod := podNamed(in.pods, m.Name); pod != nil && podReady(pod) && pod.DeletionTimestamp == nil {
			names = append(names, m.Name+": "+m.Problem)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "ready, but unreachable from the operator: " + joinLimited(names)
}

// doNotRemoveWarning is appended to messages about missing replicas.
const doNotRemoveWarning = ". Do not remove another pod or volume until Rebalanced is True"

// missingReplicas describes the replicas that cannot be relied on, either according to the nodes or because a pod or
// volume is being deleted. It returns "" if there are none.
func (in conditionInput) missingReplicas() string {
	lacking, why := map[string]int{}, map[string]string{}
	for _, m := range in.result.Members {
		if m.State != cluster.MemberActive && m.State != cluster.MemberLeaving {
			continue
		}
		pod := podNamed(in.pods, m.Name)
		switch {
		case pod == nil:
			why[m.Name] = "has no pod"
		case pod.DeletionTimestamp != nil:
			why[m.Name] = "is stopping"
		case slices.Contains(in.maintenance.losingVolume, m.Name):
			why[m.Name] = "is losing its volume: the claim is being deleted"
		default:
			continue
		}
		lacking[m.Name] = m.Replicas
	}
	for slot, n := range in.result.Health.Lacking {
		lacking[slot] = max(lacking[slot], n)
	}
	var out []string
	for _, slot := range slices.Sorted(maps.Keys(lacking)) {
		out = append(out, fmt.Sprintf("%s %s", slot, cmp.Or(why[slot], "is not responding, or its replicas are not in sync")))
		if n := lacking[slot]; n > 0 {
			out[len(out)-1] += fmt.Sprintf(" (partitions: %d)", n)
		}
	}
	if len(out) == 0 {
		return ""
	}
	return "partitions are missing a replica: " + joinLimited(out) + doNotRemoveWarning
}

// describeBrokenLinks describes the running nodes that are not connected, apart from the one named except, or returns "".
func describeBrokenLinks(result *coordinator.Result, except string) string {
	var pairs []string
	for _, link := range result.Health.BrokenLinks {
		if link.From != except && link.To != except {
			pairs = append(pairs, link.String())
		}
	}
	if len(pairs) == 0 {
		return ""
	}
	return fmt.Sprintf("these nodes cannot reach each other on port %d: %s", objects.PortPeer, joinLimited(pairs))
}

func (in conditionInput) anyUp() bool {
	return slices.ContainsFunc(in.result.Members, func(m coordinator.MemberStatus) bool { return m.Up })
}

// blockedSuffix returns the coordinator's first reason for being blocked, as a message suffix.
func (in conditionInput) blockedSuffix() string {
	if len(in.result.Blocked) == 0 {
		return ""
	}
	return ": " + in.result.Blocked[0].Message
}

func (in conditionInput) startingMessage() string {
	if len(in.result.Blocked) > 0 {
		return in.result.Blocked[0].Message
	}
	return fmt.Sprintf("the cluster is starting: %d of %d pods exist", len(in.pods), in.replicas)
}

func (in conditionInput) movingMessage() string {
	p := in.result.Progress
	if !p.Active {
		return fmt.Sprintf("%d old replicas are waiting to be deleted", p.Cleanups)
	}
	return fmt.Sprintf("%d of %d moves are done%s%s", p.MovesDone, p.MovesTotal, causes(p.ByCause), in.blockedSuffix())
}

// keptMessage returns why the highest pod cannot be removed yet, as a message suffix.
func (in conditionInput) keptMessage() string {
	for _, r := range in.result.Kept {
		if why := coordinator.DescribeFailures(r.Proof); why != "" {
			return "; " + r.MemberSlot + " is kept until it is confirmed empty: " + why
		}
	}
	return ""
}

func (in conditionInput) restartMessage() string {
	message := "pending restart: " + joinLimited(in.maintenance.pending)
	if in.maintenance.waiting != "" {
		message += "; waiting because " + in.maintenance.waiting
	}
	return message
}

// names returns the names of the members in the given state.
func (in conditionInput) names(state cluster.MemberState) (out []string) {
	for _, m := range in.result.Members {
		if m.State == state {
			out = append(out, m.Name)
		}
	}
	return out
}

func (in conditionInput) has(state cluster.MemberState) bool { return len(in.names(state)) > 0 }

// joining returns the desired pods that are not yet active members.
func (in conditionInput) joining() (out []string) {
	active := in.names(cluster.MemberActive)
	for _, m := range in.result.Members {
		if m.State == "" && !slices.Contains(active, m.Name) && ordinalBelow(m.Name, in.wanted) {
			out = append(out, m.Name)
		}
	}
	return out
}

// ordinalBelow reports whether the ordinal in a pod name is below n.
func ordinalBelow(pod string, n int) bool {
	i := strings.LastIndex(pod, "-")
	ordinal, ok := objects.Ordinal(pod[:max(i, 0)], pod)
	return ok && ordinal < n
}

func (in conditionInput) notReady() (out []string) {
	for _, pod := range in.pods {
		switch {
		case podReady(pod) && pod.DeletionTimestamp == nil:
		case pod.Spec.NodeName != "": // the machine itself may have failed
			out = append(out, pod.Name+" on machine "+pod.Spec.NodeName)
		default:
			out = append(out, pod.Name)
		}
	}
	slices.Sort(out)
	return out
}

// afterPendingClaims prefixes a message with the volume claims that pods are waiting for, if there are any.
func (in conditionInput) afterPendingClaims(message string) string {
	var pending []string
	for _, n := range slices.Sorted(maps.Keys(in.pods)) {
		if claim := in.claims[n]; claim != nil && claim.DeletionTimestamp == nil && claim.Spec.VolumeName == "" && !podReady(in.pods[n]) {
			pending = append(pending, fmt.Sprintf("volume claim %s with %s is Pending", claim.Name, className(claim)))
		}
	}
	if len(pending) == 0 {
		return message
	}
	return joinLimited(pending) + "; " + message
}

// Grace periods before a pod is reported as a problem.
const (
	// podGrace covers multi-step operations in Kubernetes: a pod is unschedulable until its volume is bound, and is
	// briefly absent while it is recreated.
	podGrace = 10 * time.Second
	// startGrace covers the replacement of a pod: stopping, starting and replaying the log.
	startGrace = 2 * time.Minute
)

// down describes the nodes that do not respond and whose pods are not just starting or being replaced. If cutOff is
// true, the operator itself may be partitioned, and ready pods are excluded.
func (in conditionInput) down(cutOff bool) (out []string) {
	for _, m := range in.result.Members {
		pod := podNamed(in.pods, m.Name)
		machine := in.maintenance.machines[m.Name].problem
		switch {
		case m.State != cluster.MemberLost && machine != "": // its pod looks like one that is starting or stopping
			out = append(out, m.Name+": "+machine)
		case m.State == cluster.MemberLost || m.Up || pod == nil || cutOff && podReady(pod):
		case in.maintenance.now.Sub(m.Since) < electionGrace || in.maintenance.now.Sub(pod.CreationTimestamp.Time) < podGrace:
		case !isStartingOrStopping(pod):
			out = append(out, m.Name+": "+m.Problem+podProblem(pod))
		case !m.Since.IsZero() && in.maintenance.now.Sub(m.Since) > startGrace:
			out = append(out, fmt.Sprintf("%s: not responding since %s, see kubectl describe pod %s", m.Name, m.Since.UTC().Format("15:04:05 MST"),
				m.Name))
		}
	}
	return out
}

// failingSidecars describes the pods whose node runs, but which are not ready because another container has a known problem.
func (in conditionInput) failingSidecars() (out []string) {
	for _, pod := range in.pods {
		if problem := podProblem(pod); problem != "" && pod.DeletionTimestamp == nil && onlySidecarsFail(pod) {
			out = append(out, pod.Name+" is not ready"+problem)
		}
	}
	slices.Sort(out)
	return out
}

// isStartingOrStopping reports whether a pod is terminating, or is starting with no known problem.
func isStartingOrStopping(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp != nil || !podReady(pod) && podProblem(pod) == ""
}

// podProblem returns why a pod is not running as a message suffix, or "" if no cause is known.
func podProblem(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
			return "; the pod cannot be scheduled: " + c.Message
		}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		which := "; "
		if c.Name != objects.ContainerName {
			which = "; container " + c.Name + ": "
		}
		if last := c.LastTerminationState.Terminated; last != nil && last.Reason == "OOMKilled" && !c.Ready {
			return which + "OOMKilled: the container exceeded its memory limit"
		}
		switch w := c.State.Waiting; {
		case w != nil && w.Reason != "ContainerCreating" && w.Reason != "PodInitializing":
			return which + strings.TrimSuffix(w.Reason+": "+w.Message, ": ")
		case c.RestartCount > 0 && !c.Ready:
			return fmt.Sprintf("%sthe container was restarted %d times", which, c.RestartCount)
		}
	}
	return ""
}

// causes formats the remaining moves by cause: " (left: Repair 3, Balance 12)".
func causes(by map[coordinator.Cause]int) string {
	var out []string
	for _, c := range []coordinator.Cause{coordinator.CauseRepair, coordinator.CauseReplication, coordinator.CauseScaleIn,
		coordinator.CauseBalance} {
		if n := by[c]; n > 0 {
			out = append(out, fmt.Sprintf("%s %d", c, n))
		}
	}
	if len(out) == 0 {
		return ""
	}
	return " (left: " + strings.Join(out, ", ") + ")"
}

// joinLimited joins the first few items for a message and counts the rest.
func joinLimited(items []string) string { return units.List(items, "; ") }
