package controller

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
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/units"
)

// cutOff says which members do not answer the operator although the kubelet
// calls their pods ready, so that it may be the operator who is cut off; empty
// when there are none.
func (s situation) cutOff() string {
	var names []string
	for _, m := range s.plane.Members {
		if m.State == "" || m.Up {
			continue
		}
		if pod := s.podOf(m.Name); pod != nil && podReady(pod) && pod.DeletionTimestamp == nil {
			names = append(names, m.Name+": "+m.Problem)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "ready, but unreachable from the operator: " + list(names)
}

// touchNothing ends what is said of missing copies: it is what people must know.
const touchNothing = ". Do not remove another pod or volume until Rebalanced is True"

// missingCopies says which copies cannot be counted on, by the word of the nodes or
// because Kubernetes takes a pod or a volume away; empty when there are none.
func (s situation) missingCopies() string {
	lacking, why := map[string]int{}, map[string]string{}
	for _, m := range s.plane.Members {
		if m.State != cluster.MemberActive && m.State != cluster.MemberLeaving {
			continue
		}
		pod := s.podOf(m.Name)
		switch {
		case pod == nil:
			why[m.Name] = "has no pod"
		case pod.DeletionTimestamp != nil:
			why[m.Name] = "is stopping"
		case slices.Contains(s.restart.doomed, m.Name):
			why[m.Name] = "is losing its volume: the claim is being deleted"
		default:
			continue
		}
		lacking[m.Name] = m.Replicas
	}
	for seat, n := range s.plane.Health.Lacking {
		lacking[seat] = max(lacking[seat], n)
	}
	var out []string
	for _, seat := range slices.Sorted(maps.Keys(lacking)) {
		out = append(out, fmt.Sprintf("%s %s", seat, cmp.Or(why[seat], "is not responding, or its replicas are not in sync")))
		if n := lacking[seat]; n > 0 {
			out[len(out)-1] += fmt.Sprintf(" (partitions: %d)", n)
		}
	}
	if len(out) == 0 {
		return ""
	}
	return "partitions are missing a replica: " + list(out) + touchNothing
}

func (s situation) podOf(seat string) *corev1.Pod {
	for _, pod := range s.pods {
		if pod.Name == seat {
			return pod
		}
	}
	return nil
}

func (s situation) anyUp() bool {
	return slices.ContainsFunc(s.plane.Members, func(m coordinator.MemberStatus) bool { return m.Up })
}

// because is what the coordinator says it waits for, as the end of a sentence.
func (s situation) because() string {
	if len(s.plane.Blocked) == 0 {
		return ""
	}
	return ": " + s.plane.Blocked[0].Message
}

func (s situation) startingMessage() string {
	if len(s.plane.Blocked) > 0 {
		return s.plane.Blocked[0].Message
	}
	return fmt.Sprintf("the cluster is starting: %d of %d pods exist", len(s.pods), s.replicas)
}

func (s situation) movingMessage() string {
	p := s.plane.Progress
	if !p.Active {
		return fmt.Sprintf("%d old replicas are waiting to be deleted", p.Cleanups)
	}
	return fmt.Sprintf("%d of %d moves are done%s%s", p.MovesDone, p.MovesTotal, causes(p.ByCause), s.because())
}

// keptMessage says why the highest pod cannot go yet, as the end of a sentence.
func (s situation) keptMessage() string {
	for _, r := range s.plane.Kept {
		if why := coordinator.Why(r.Proof); why != "" {
			return "; " + r.Seat + " is kept until it is confirmed empty: " + why
		}
	}
	return ""
}

func (s situation) restartMessage() string {
	message := "pending restart: " + list(s.restart.pending)
	if s.restart.waiting != "" {
		message += "; waiting because " + s.restart.waiting
	}
	return message
}

// names are the seats of the members in that state.
func (s situation) names(state cluster.MemberState) (out []string) {
	for _, m := range s.plane.Members {
		if m.State == state {
			out = append(out, m.Name)
		}
	}
	return out
}

func (s situation) has(state cluster.MemberState) bool { return len(s.names(state)) > 0 }

// joining are the wanted pods that no active member of the map stands for.
func (s situation) joining() (out []string) {
	active := s.names(cluster.MemberActive)
	for _, m := range s.plane.Members {
		if m.State == "" && !slices.Contains(active, m.Name) && ordinalBelow(m.Name, s.wanted) {
			out = append(out, m.Name)
		}
	}
	return out
}

// ordinalBelow tells whether the pod's ordinal, whatever its cluster, is below n.
func ordinalBelow(pod string, n int) bool {
	i := strings.LastIndex(pod, "-")
	ordinal, ok := objects.Ordinal(pod[:max(i, 0)], pod)
	return ok && ordinal < n
}

func (s situation) notReady() (out []string) {
	for _, pod := range s.pods {
		if !podReady(pod) || pod.DeletionTimestamp != nil {
			out = append(out, pod.Name)
		}
	}
	slices.Sort(out)
	return out
}

// The time that pods get before anybody is alarmed.
const (
	// podGrace is for what Kubernetes does in several steps: a pod cannot be
	// scheduled before its volume is bound, or does not exist for a moment.
	podGrace = 10 * time.Second
	// startGrace is for a pod that is replaced: it stops, starts and reads its log.
	startGrace = 2 * time.Minute
)

// down are the nodes that do not answer and whose pods are not merely being
// started or replaced, with what is wrong. When the operator may be the one that is
// cut off, pods that the kubelet calls ready do not count.
func (s situation) down(cutOff bool) (out []string) {
	for _, m := range s.plane.Members {
		pod := s.podOf(m.Name)
		switch {
		case m.State == cluster.MemberLost || m.Up || pod == nil || cutOff && podReady(pod):
		case s.restart.now.Sub(m.Since) < electionGrace || s.restart.now.Sub(pod.CreationTimestamp.Time) < podGrace:
		case !onItsWay(pod):
			out = append(out, m.Name+": "+m.Problem+podTrouble(pod))
		case !m.Since.IsZero() && s.restart.now.Sub(m.Since) > startGrace:
			out = append(out, fmt.Sprintf("%s: not responding since %s, see kubectl describe pod %s", m.Name, m.Since.UTC().Format("15:04:05 MST"), m.Name))
		}
	}
	return out
}

// onItsWay tells whether a pod is being replaced, or is being started for the
// first time with nothing in its way so far.
func onItsWay(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp != nil || !podReady(pod) && podTrouble(pod) == ""
}

// podTrouble says what keeps a pod from running, as the end of a sentence;
// empty when nothing is known to.
func podTrouble(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
			return "; the pod cannot be scheduled: " + c.Message
		}
	}
	for _, c := range pod.Status.ContainerStatuses {
		switch w := c.State.Waiting; {
		case w != nil && w.Reason != "ContainerCreating" && w.Reason != "PodInitializing":
			return "; " + strings.TrimSuffix(w.Reason+": "+w.Message, ": ")
		case c.RestartCount > 0 && !c.Ready:
			return fmt.Sprintf("; the container was restarted %d times", c.RestartCount)
		}
	}
	return ""
}

// problems are what the nodes themselves complain of.
func (s situation) problems() (out []string) {
	for _, m := range s.plane.Members {
		for _, p := range m.Problems {
			out = append(out, m.Name+": "+p)
		}
	}
	return out
}

// causes lists why there are moves: " (Balance 12, Repair 3)".
func causes(by map[coordinator.Cause]int) string {
	var out []string
	for _, c := range []coordinator.Cause{coordinator.CauseRepair, coordinator.CauseReplication, coordinator.CauseScaleIn, coordinator.CauseBalance} {
		if n := by[c]; n > 0 {
			out = append(out, fmt.Sprintf("%s %d", c, n))
		}
	}
	if len(out) == 0 {
		return ""
	}
	return " (left: " + strings.Join(out, ", ") + ")"
}

// list joins items for a message, the first few of them.
func list(items []string) string { return units.List(items, "; ") }
