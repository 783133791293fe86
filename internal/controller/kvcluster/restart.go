package kvcluster

import (
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// restartPlan is the next step in updating the pods to the StatefulSet's template.
type restartPlan struct {
	pod *corev1.Pod // the pod to replace now, or nil
	// broken is true if pod serves nothing and can be deleted. Otherwise it is evicted, so that the disruption budget
	// protects against a concurrent drain. Either way, the node transfers its leaderships before it stops.
	broken bool
	// pending are the pods that still run an older template, or must mount their volume again.
	pending []string
	// waiting is the reason why the next restart is delayed.
	waiting string
}

// planRestart chooses at most one pod to replace:
//
//	template  pod            rest of the cluster    action
//	current   -              -                      none
//	older     being deleted  -                      wait until it is back
//	older     broken         -                      delete it; it serves nothing
//	older     not ready      no cluster map yet     delete it; it has no data
//	older     serving, but   as in the next row     delete it; the budget
//	          sidecar fails                         already counts it as down
//	older     serving        all pods ready, all    evict the pod with the
//	                         replicas in sync       highest ordinal
//	older     serving        otherwise              wait
//
// A pod is broken if the kubelet reports it not ready and it does not respond to the operator either. A single observer
// could be the one that is partitioned. The pods named in remounts are treated as if their template were older.
func planRestart(sts *appsv1.StatefulSet, pods map[int]*corev1.Pod, result *coordinator.Result, remounts ...string) restartPlan {
	var out restartPlan
	if sts == nil || sts.Status.ObservedGeneration < sts.Generation || sts.Status.UpdateRevision == "" {
		return out // the StatefulSet controller has not observed the template yet
	}
	ordinals := slices.Sorted(maps.Keys(pods))
	slices.Reverse(ordinals)
	var old []*corev1.Pod
	var blocker string
	for _, n := range ordinals {
		pod := pods[n]
		outdated := !objects.IsPodCurrent(sts, pod) || slices.Contains(remounts, pod.Name)
		if outdated {
			out.pending = append(out.pending, pod.Name)
		}
		switch {
		case pod.DeletionTimestamp != nil:
			blocker = pod.Name + " is stopping"
		case outdated && onlySidecarsFail(pod) && isNodeUp(result, pod.Name):
			old = slices.Insert(old, 0, pod)
		case !podReady(pod):
			blocker = pod.Name + " is not ready"
			if outdated && out.pod == nil && (!isNodeUp(result, pod.Name) || result.ClusterID == "" && !result.Initialized) {
				out.pod, out.broken = pod, true
			}
		case outdated:
			old = append(old, pod)
		}
	}
	slices.Reverse(out.pending)
	switch {
	case out.pod != nil || len(old) == 0:
	case blocker != "":
		out.waiting = blocker
	case sts.Spec.Replicas != nil && len(pods) < int(*sts.Spec.Replicas):
		out.waiting = fmt.Sprintf("%d of %d pods exist", len(pods), *sts.Spec.Replicas)
	case result == nil || !result.Health.AllFull():
		out.waiting = "not every partition has its full set of caught-up replicas"
	default:
		out.pod, out.broken = old[0], !podReady(old[0])
	}
	return out
}

// stuckGrace is how long the pod of stuckPod has to recover by itself.
const stuckGrace = 30 * time.Second

// stuckPod returns the outdated pod that alone holds up a rollout, or nil. Its node responds but does not become ready or catch up,
// possibly because of the template that is being replaced. All other replicas are in sync, so deleting it costs no more than a restart.
func stuckPod(plan restartPlan, pods map[int]*corev1.Pod, result *coordinator.Result) (stuck *corev1.Pod) {
	if plan.pod != nil || result == nil || !result.Health.AllAvailable() || result.Progress.Running > 0 {
		return nil
	}
	for _, pod := range pods {
		isCause := !podReady(pod) || len(result.Health.Lacking) > 0 && result.Health.LacksAtMost(pod.Name)
		switch {
		case pod.DeletionTimestamp != nil, isCause && stuck != nil:
			return nil
		case isCause:
			stuck = pod
		}
	}
	if stuck == nil || !slices.Contains(plan.pending, stuck.Name) || !result.Health.LacksAtMost(stuck.Name) {
		return nil
	}
	return stuck
}

// crashGrace is how long a restarted container must run before a rollout relies on its pod.
const crashGrace = 30 * time.Second

// recentCrash describes a container of an updated pod that has just been restarted, or returns "". A container without a readiness
// probe is ready for a moment on each turn of a crash loop, which would let the rollout break one pod after another.
func recentCrash(plan restartPlan, pods map[int]*corev1.Pod, now time.Time) string {
	for _, n := range slices.Sorted(maps.Keys(pods)) {
		pod := pods[n]
		if slices.Contains(plan.pending, pod.Name) {
			continue
		}
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if running := c.State.Running; c.RestartCount > 0 && running != nil && now.Sub(running.StartedAt.Time) < crashGrace {
				return fmt.Sprintf("container %s of %s has just been restarted", c.Name, pod.Name)
			}
		}
	}
	return ""
}

// isNodeUp reports whether the pod's node responds to the coordinator.
func isNodeUp(result *coordinator.Result, pod string) bool {
	return result != nil && slices.ContainsFunc(result.Members, func(m coordinator.MemberStatus) bool { return m.Name == pod && m.Up })
}

// podReady reports whether the pod's Ready condition is True.
func podReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// onlySidecarsFail reports whether a pod is not ready because of a container other than kvnode.
func onlySidecarsFail(pod *corev1.Pod) bool {
	nodeReady, othersReady := false, true
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if c.Name == objects.ContainerName {
			nodeReady = c.Ready
		} else {
			othersReady = othersReady && c.Ready
		}
	}
	return !podReady(pod) && nodeReady && !othersReady
}

// byOrdinal indexes the pods or claims of a cluster by ordinal, skipping those whose names have none.
func byOrdinal[T any, P objectPointer[T]](items []T, cluster string, ordinal func(cluster, name string) (int, bool)) map[int]P {
	out := map[int]P{}
	for i := range items {
		if n, ok := ordinal(cluster, P(&items[i]).GetName()); ok {
			out[n] = &items[i]
		}
	}
	return out
}
