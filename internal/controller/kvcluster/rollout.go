package kvcluster

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// restartPods replaces at most one pod that runs an older template; see planRestart. A node transfers its leaderships
// before it stops.
func (r *Reconciler) restartPods(ctx context.Context, s *scope) error {
	if s.maintenance.stopped {
		return nil
	}
	runner := r.runners.getOrStart(s.kvc)
	s.maintenance.restartPlan = planRestart(s.statefulSet, s.pods, s.result, s.remounts...)
	stuck := stuckPod(s.maintenance.restartPlan, s.pods, s.result)
	if runner.timers.since("stuck pod", stuck != nil, r.Clock()) > stuckGrace && s.othersMissing(stuck.Name) == "" {
		s.maintenance.pod = stuck
	}
	why := cmp.Or(s.noCertificate, s.noPeerCertificate, s.outdatedImage, recentCrash(s.maintenance.restartPlan, s.pods, r.Clock()))
	if why != "" && s.maintenance.pod != nil && !s.maintenance.broken {
		s.maintenance.pod, s.maintenance.waiting = nil, why
	}
	if pod := s.maintenance.pod; pod != nil && isNodeUp(s.result, pod.Name) {
		if why := s.stopDelay(pod.Name); why != "" {
			s.maintenance.pod, s.maintenance.waiting = nil, why
		}
	}
	if s.heldImage != "" && s.maintenance.pod != nil && !s.maintenance.broken {
		s.maintenance.pod, s.maintenance.waiting = nil, "spec.image has not been accepted"
	}
	if pod := s.maintenance.pod; pod != nil && len(s.deletedClaims()) > 0 &&
		(!s.maintenance.broken || slices.Contains(s.maintenance.losingVolume, pod.Name)) {
		s.maintenance.pod, s.maintenance.waiting = nil, "the data of the deleted volume claims must be rescued first"
	}
	pod := s.maintenance.pod
	if pod == nil || pod.UID == runner.restarted || s.templateUnseen {
		return nil // nothing to do, or the cache is stale
	}
	if pod == s.toReplace() {
		s.maintenance.waiting = pod.Name + " must get its new volume first"
		return nil
	}
	if (podReady(pod) || isNodeUp(s.result, pod.Name)) && r.successorRefusal(ctx, s, pod) != "" {
		s.maintenance.waiting = "Kubernetes would reject the new pod"
		return nil
	}
	if s.budgetUnseen && !s.maintenance.broken {
		// The API server would answer an eviction with Retry-After, which blocks the client for ten seconds. The budget's next status
		// triggers another pass.
		s.maintenance.waiting = "Kubernetes has not processed the PodDisruptionBudget yet"
		return nil
	}
	waitReason, err := r.removePod(ctx, pod, s.maintenance.broken || pod == stuck)
	if err != nil || waitReason != "" {
		s.maintenance.waiting = waitReason
		return err
	}
	runner.restarted = pod.UID
	cause := "the pod template changed"
	if slices.Contains(s.remounts, pod.Name) {
		cause = "its file system grows only when it is mounted again"
	}
	r.event(s, corev1.EventTypeNormal, "PodRestarted", "Restart", "replacing %s because %s (%d left)", pod.Name, cause,
		len(s.maintenance.pending)-1)
	return nil
}

// restartedAt returns the value of objects.AnnotationRestartedAt to apply, or "" for none. A recreated StatefulSet takes it from the
// newest pod, because its pods would otherwise be outdated. The operator then owns the annotation and must keep applying it, until the
// next kubectl rollout restart takes it over.
func (s *scope) restartedAt() string {
	if set := s.statefulSet; set != nil {
		for _, e := range set.ManagedFields {
			if e.Manager == kubeutil.FieldOwner && e.FieldsV1 != nil &&
				bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:`+objects.AnnotationRestartedAt+`"`)) {
				return set.Spec.Template.Annotations[objects.AnnotationRestartedAt]
			}
		}
		return ""
	}
	if len(s.pods) == 0 {
		return ""
	}
	value := func(pod *corev1.Pod) string { return pod.Annotations[objects.AnnotationRestartedAt] }
	return value(slices.MaxFunc(slices.Collect(maps.Values(s.pods)), func(a, b *corev1.Pod) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(value(a), value(b)))
	}))
}

// evict deletes exactly this pod if the disruption budget allows it.
func (r *Reconciler) evict(ctx context.Context, pod *corev1.Pod) error {
	return r.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
		DeleteOptions: &metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &pod.UID}},
	})
}
