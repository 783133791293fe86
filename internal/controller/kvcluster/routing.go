package kvcluster

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
)

// routingDelay is the time allowed for a ready pod to receive traffic from the client Service. Kubernetes does not report when that
// happens. By default, kube-proxy applies changes at most once per second.
const routingDelay = 2 * time.Second

// serviceRouting describes whether the client Service accepts connections. In the zero value, it does.
type serviceRouting struct {
	noReadyPod bool
	remaining  time.Duration // of routingDelay
	starting   bool          // see isStarting
}

// isStarting reports whether the cluster has not been available since it was created, restored or resumed.
func isStarting(conditions []metav1.Condition) bool {
	available := meta.FindStatusCondition(conditions, v1alpha1.ConditionAvailable)
	return available == nil || health.IsPlanned(available.Reason)
}

// observeRouting derives the state of the client Service from the pods and the previous conditions.
func observeRouting(pods map[int]*corev1.Pod, previous []metav1.Condition, timers conditionTimers, now time.Time) serviceRouting {
	was := meta.FindStatusCondition(previous, v1alpha1.ConditionAvailable)
	out := serviceRouting{noReadyPod: true, starting: isStarting(previous)}
	var readyFor time.Duration
	for _, pod := range pods { // a Service falls back to terminating pods that are still ready
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
				out.noReadyPod = false
				readyFor = max(readyFor, now.Sub(c.LastTransitionTime.Add(time.Second))) // the timestamp is rounded down
			}
		}
	}
	readyFor = max(readyFor, timers.since("a pod is ready", !out.noReadyPod, now)) // in case the kubelet's clock is ahead
	if !out.noReadyPod && (was == nil || was.Status != metav1.ConditionTrue) {
		out.remaining = max(0, routingDelay-readyFor)
	}
	return out
}

// available computes the Available condition of a cluster whose partitions are all available.
func (r serviceRouting) available() condition.Value {
	reason := health.NoEndpoints
	if r.starting {
		reason = health.Starting
	}
	switch {
	case r.noReadyPod:
		return condition.False(reason, "the client Service refuses connections because no pod is ready")
	case r.remaining > 0:
		return condition.False(reason, "waiting for the client Service to route to the first ready pod")
	}
	return condition.True(health.AllPartitionsAvailable, "every partition has a leader and a quorum")
}
