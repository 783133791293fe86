package kvcluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Three numbers describe the size of a cluster:
//
//	spec.nodes            the desired size
//	members of the map    the actual size: the nodes that may hold data
//	StatefulSet.replicas  raised first when scaling out, lowered last when scaling in
//
// A StatefulSet removes its highest ordinal first, so replicas is lowered only past consecutive highest ordinals that
// are each proven safe to remove (see departure). Manual scaling of the StatefulSet is corrected by the same rule: up
// to cover all members, and down as far as there is proof.

// departure is the evidence that the pod with an ordinal can be removed.
type departure struct {
	ordinal int
	why     string
	// empty is true if the node itself reported that its volume holds nothing the cluster needs, or if the volume was
	// never written. Only then may the volume be deleted with the pod.
	empty bool
	node  cluster.NodeID // the reporting node; may be empty
}

// startTimeout is how long a pod that is no longer wanted may take to start, so that its node can report that its volume is empty.
const startTimeout = 2 * time.Minute

// replicas returns the desired replica count of the StatefulSet. live is its current count, and members are the
// ordinals of all members of the map, in any state.
func replicas(wanted, live int, members []int, departures []departure) int {
	n := max(wanted, live)
	for _, m := range members {
		n = max(n, m+1)
	}
	for n > wanted && slices.ContainsFunc(departures, func(d departure) bool { return d.ordinal == n-1 }) {
		n--
	}
	return n
}

// departures returns the ordinals whose pods can be removed:
//
//   - those that the coordinator has proven to be empty and unneeded,
//   - non-members whose containers never started, provided that every partition
//     is fully replicated without them. This covers pods that cannot be scheduled
//     or cannot pull their image, and so never report a status, and
//   - non-members whose pods Kubernetes does not create; see refusedDeparture.
//
// Only a running node can tell whether a provisioned volume is empty. If such a volume is to be deleted, its pod gets startTimeout to
// start. After that the pod is removed and the volume is kept.
func departures(s *scope, now time.Time) []departure {
	name, result := s.kvc.Name, s.result
	if result == nil {
		return nil
	}
	members := memberOrdinals(name, result.Members)
	var out []departure
	for _, slot := range s.slots {
		ordinal, ok := objects.Ordinal(name, slot.Name)
		if !ok || slot.Wanted || slices.Contains(members, ordinal) {
			continue
		}
		if i := slices.IndexFunc(result.Removable, func(r coordinator.Removal) bool { return r.MemberSlot == slot.Name }); i >= 0 {
			out = append(out, departure{
				ordinal: ordinal, empty: true, node: result.Removable[i].Node,
				why: fmt.Sprintf("%s (node %s) holds no data, and every partition is fully replicated without it", slot.Name,
					result.Removable[i].Node.Short()),
			})
			continue
		}
		pod, claim := s.pods[ordinal], s.claims[ordinal]
		if d, ok := s.refusedDeparture(ordinal); ok {
			out = append(out, d)
			continue
		}
		if !result.Health.AllFull() || !neverRan(pod) {
			continue
		}
		d := departure{
			ordinal: ordinal, empty: claim == nil || claim.Spec.VolumeName == "",
			why: fmt.Sprintf("%s never started and is not a member, and every partition is fully replicated without it", slot.Name),
		}
		if claim != nil && s.kvc.Spec.Storage.WhenScaled == v1alpha1.Delete {
			// A claim that is being deleted cannot be marked, and the StatefulSet controller is about to create another.
			replaced := claim.DeletionTimestamp != nil
			if (replaced || !d.empty) && mayStillStart(pod, now) {
				continue
			}
			if !replaced && !d.empty {
				d.why += fmt.Sprintf("; %s is kept, because no node confirmed that it is empty", claim.Name)
			}
		}
		out = append(out, d)
	}
	return out
}

// refusedDeparture returns the departure of a non-member whose pod Kubernetes does not create, for example because of a quota. Without
// a volume, the ordinal has nothing to lose. A volume is kept, because a pod may have run on it before.
func (s *scope) refusedDeparture(ordinal int) (departure, bool) {
	claim := s.claims[ordinal]
	d := departure{
		ordinal: ordinal, empty: claim == nil || claim.Spec.VolumeName == "",
		why: objects.PodName(s.kvc.Name, ordinal) + " has no pod and is not a member",
	}
	if !d.empty {
		d.why += fmt.Sprintf("; %s is kept, because no node confirmed that it is empty", claim.Name)
	}
	return d, s.podsRefused && s.pods[ordinal] == nil && (d.empty || s.result.Health.AllFull())
}

// lacksUnwantedPod reports whether the StatefulSet has an ordinal that is no longer wanted and has no pod.
func (s *scope) lacksUnwantedPod() bool {
	for n := s.wanted(); n < s.liveReplicas(); n++ {
		if s.pods[n] == nil {
			return true
		}
	}
	return false
}

// mayStillStart reports whether a pod, or the successor of a terminating pod, has had less than startTimeout to start.
func mayStillStart(pod *corev1.Pod, now time.Time) bool {
	return now.Sub(cmp.Or(pod.DeletionTimestamp, &pod.CreationTimestamp).Time) < startTimeout
}

// neverRan reports whether no container of the pod has ever started. It returns false for a missing pod, which may have
// run before.
func neverRan(pod *corev1.Pod) bool {
	if pod == nil || pod.Status.Phase != corev1.PodPending {
		return false
	}
	for _, s := range pod.Status.ContainerStatuses {
		if s.State.Running != nil || s.State.Terminated != nil || s.LastTerminationState.Terminated != nil || s.RestartCount > 0 {
			return false
		}
	}
	return true
}

// memberOrdinals returns the sorted ordinals of the members of the cluster map.
func memberOrdinals(name string, members []coordinator.MemberStatus) []int {
	var out []int
	for _, m := range members {
		if m.State == "" {
			continue // not a member
		}
		if n, ok := objects.Ordinal(name, m.Name); ok && !slices.Contains(out, n) {
			out = append(out, n)
		}
	}
	slices.Sort(out)
	return out
}
