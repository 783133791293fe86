package kvcluster

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Sentinel and cluster clients are sent to a leader by its pod's name or load balancer. Neither leads to a new pod at once: DNS caches
// keep the old answer, and load balancers take time to register a target. Nothing reports when that is over, so a new pod is warming up
// until spec.minReadySeconds after it first became ready. Until then it is given no leadership, and no other pod is stopped, because
// that pod's leadership could pass to it.

// podArrivals tracks when the pods of one cluster first became ready. It uses the operator's clock, since a kubelet's may be wrong.
type podArrivals struct {
	pods map[types.UID]podArrival // nil before the first update
}

type podArrival struct {
	readyAt time.Time // zero until the pod is ready
	// initial is true for the pods that a cluster starts with. They do not warm up, as there are no others to prefer.
	initial bool
	// replacement is true if the pod takes the place of a member's earlier pod.
	replacement bool
}

// update records the current pods. starting is true until a new or resumed cluster is available. m may be nil.
func (a *podArrivals) update(pods map[int]*corev1.Pod, m *cluster.Map, starting bool, now time.Time) {
	next := make(map[types.UID]podArrival, len(pods))
	for _, pod := range pods {
		arrival, known := a.pods[pod.UID]
		if !known {
			arrival.initial = starting
			arrival.replacement = m != nil && slices.ContainsFunc(m.Members, func(x cluster.Member) bool { return x.Name == pod.Name })
		}
		if arrival.readyAt.IsZero() && (podReady(pod) || onlySidecarsFail(pod)) {
			arrival.readyAt = now
			if changed := readinessChanged(pod); a.pods == nil && !changed.IsZero() && changed.Before(now) {
				arrival.readyAt = changed // before this operator started
			}
		}
		next[pod.UID] = arrival
	}
	a.pods = next
}

// readinessChanged returns when the pod's Ready condition last changed, or the zero time.
func readinessChanged(pod *corev1.Pod) time.Time {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.LastTransitionTime.Time
		}
	}
	return time.Time{}
}

// warmUp returns the pods that are warming up as of the last update.
func (a *podArrivals) warmUp(pods map[int]*corev1.Pod, period time.Duration, now time.Time) warmUp {
	w := warmUp{period: period, pods: map[string]podArrival{}}
	for _, pod := range pods {
		arrival := a.pods[pod.UID]
		left := period
		if !arrival.readyAt.IsZero() {
			left -= now.Sub(arrival.readyAt)
		}
		if left > 0 && !arrival.initial {
			w.pods[pod.Name], w.remaining = arrival, max(w.remaining, left)
		}
	}
	return w
}

// warmUp is the set of pods that are warming up in one pass. In the zero value, none is.
type warmUp struct {
	pods      map[string]podArrival // by name
	period    time.Duration         // spec.minReadySeconds
	remaining time.Duration         // until the last of them can have finished
}

func (w warmUp) includes(pod string) bool {
	_, found := w.pods[pod]
	return found
}

// delaysStopOf describes the running nodes that must finish warming up before the named pod stops, or returns "". An empty name stands
// for any pod.
func (w warmUp) delaysStopOf(pod string, result *coordinator.Result) string {
	return w.describe(func(name string) bool { return name != pod && isNodeUp(result, name) })
}

// replacements describes the replaced pods that are warming up, or returns "".
func (w warmUp) replacements() string {
	return w.describe(func(name string) bool { return w.pods[name].replacement })
}

func (w warmUp) describe(selected func(pod string) bool) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(w.pods)), func(name string) bool { return !selected(name) })
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("%s must be ready for %.0f seconds, so that DNS caches and load balancers catch up (spec.minReadySeconds)",
		joinLimited(names), w.period.Seconds())
}
