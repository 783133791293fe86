package controller

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// restartPods replaces at most one pod that runs an older template; see planRestart. A node transfers its leaderships
// before it stops.
func (r *Reconciler) restartPods(ctx context.Context, s *scope) error {
	if s.maintenance.stopped {
		return nil
	}
	s.maintenance.restartPlan = planRestart(s.statefulSet, s.pods, s.result)
	if why := cmp.Or(s.noCertificate, s.noPeerCertificate); why != "" && s.maintenance.pod != nil && !s.maintenance.broken {
		s.maintenance.pod, s.maintenance.waiting = nil, why
	}
	pod, runner := s.maintenance.pod, r.runners.getOrStart(s.kvc)
	if pod == nil || pod.UID == runner.restarted {
		return nil // nothing to do, or already removed and the cache is stale
	}
	if pod == s.toReplace() {
		s.maintenance.waiting = pod.Name + " must get its new volume first"
		return nil
	}
	waitReason, err := r.removePod(ctx, pod, s.maintenance.broken)
	if err != nil || waitReason != "" {
		s.maintenance.waiting = waitReason
		return err
	}
	runner.restarted = pod.UID
	r.event(s, corev1.EventTypeNormal, "PodRestarted", "Restart", "replacing %s because the pod template changed (%d left)", pod.Name, len(s.maintenance.pending)-1)
	return nil
}

// evict deletes exactly this pod if the disruption budget allows it.
func (r *Reconciler) evict(ctx context.Context, pod *corev1.Pod) error {
	return r.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
		DeleteOptions: &metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &pod.UID}},
	})
}
