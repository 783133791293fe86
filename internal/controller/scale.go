package controller

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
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
//   - those that the coordinator has proven to be empty and unneeded, and
//   - non-members whose containers never started, provided that every partition
//     is fully replicated without them. This covers pods that cannot be scheduled
//     or cannot pull their image, and so never report a status.
func departures(name string, slots []coordinator.MemberSlot, result *coordinator.Result, pods map[int]*corev1.Pod, claims map[int]*corev1.PersistentVolumeClaim) []departure {
	if result == nil {
		return nil
	}
	members := memberOrdinals(name, result.Members)
	var out []departure
	for _, slot := range slots {
		ordinal, ok := objects.Ordinal(name, slot.Name)
		if !ok || slot.Wanted || slices.Contains(members, ordinal) {
			continue
		}
		if i := slices.IndexFunc(result.Removable, func(r coordinator.Removal) bool { return r.MemberSlot == slot.Name }); i >= 0 {
			out = append(out, departure{
				ordinal: ordinal, empty: true, node: result.Removable[i].Node,
				why: fmt.Sprintf("%s (node %s) holds no data, and every partition is fully replicated without it", slot.Name, result.Removable[i].Node.Short()),
			})
			continue
		}
		if pod := pods[ordinal]; result.Health.AllFull() && neverRan(pod) {
			claim := claims[ordinal]
			out = append(out, departure{
				ordinal: ordinal, empty: claim == nil || claim.Spec.VolumeName == "",
				why: fmt.Sprintf("%s never started and is not a member, and every partition is fully replicated without it", slot.Name),
			})
		}
	}
	return out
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
