package kvcluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/controller/objects"
)

// The scheduler spreads pods in the order in which it gets to them, and a scale-in removes the highest ordinals. If six pods are
// created at once, the first three may thus share a zone, and their volumes keep them there. So pods are added in groups, each once
// the previous group has been placed. Every whole number of groups is then spread as well as the cluster is.

// orderedScaleOutTimeout limits the total delay that the groups cause. After it the remaining pods are added at once, so that a node
// autoscaler sees all of them and a stuck pod holds up no others.
const orderedScaleOutTimeout = 30 * time.Second

// addPodsInGroups holds back the pods of later groups. It runs after decideSize, and never holds back a member.
func (r *Reconciler) addPodsInGroups(_ context.Context, s *scope) error {
	live := s.liveReplicas()
	waited := r.runners.getOrStart(s.kvc).timers.since("adding pods", 0 < live && live < s.wanted(), r.Clock())
	if s.result != nil && waited < orderedScaleOutTimeout {
		admitted := s.admittedPods(memberOrdinals(s.kvc.Name, s.result.Members))
		s.replicas = min(s.replicas, max(admitted, live, s.members()))
	}
	return nil
}

// admittedPods returns how many of the wanted pods may exist now. members are the ordinals of the members of the map.
func (s *scope) admittedPods(members []int) int {
	wanted, placed := s.wanted(), 0
	for placed < wanted && (slices.Contains(members, placed) || s.isPlaced(placed)) {
		placed++
	}
	group := int(cmp.Or(s.kvc.Spec.NodesMultipleOf, s.kvc.Spec.ReplicationFactor, 1))
	admitted := (placed/group + 1) * group
	for ordinal := range s.pods { // they outlive a StatefulSet that is being recreated
		admitted = max(admitted, ordinal+1)
	}
	return min(admitted, wanted)
}

// isPlaced reports whether the scheduler has chosen a machine for a pod. The pod shows that only once its volume is provisioned.
func (s *scope) isPlaced(ordinal int) bool {
	pod, claim := s.pods[ordinal], s.claims[ordinal]
	return pod != nil && (pod.Spec.NodeName != "" || (claim != nil && claim.Annotations[objects.AnnotationSelectedNode] != ""))
}
