package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// annotationReplace, set to "true" on a pod, requests that its volume be replaced with an empty one.
const annotationReplace = "ringkv.dev/replace-volume"

// toReplace returns the next pod whose volume should be replaced, or nil. A replacement in progress takes priority.
func (s *scope) toReplace() *corev1.Pod {
	var next *corev1.Pod
	for _, n := range slices.Sorted(maps.Keys(s.pods)) {
		pod, claim := s.pods[n], s.claims[n]
		switch {
		case pod.Annotations[annotationReplace] != "true" || n >= s.wanted():
		case pod.DeletionTimestamp != nil, claim != nil && claim.DeletionTimestamp != nil:
			return pod
		case next == nil:
			next = pod
		}
	}
	return next
}

// replaceVolume deletes the claim of an annotated pod and then the pod, once there is fresh proof that all its replicas
// exist elsewhere. The claim is deleted first: it remains until the pod is gone, and the StatefulSet then creates a new
// one. If the operator crashes in between, its successor finds the terminating claim and continues under the same
// proof.
func (r *Reconciler) replaceVolume(ctx context.Context, s *scope) error {
	pod := s.toReplace()
	if pod == nil {
		return nil
	}
	if pod.DeletionTimestamp != nil {
		s.maintenance.replacing = pod.Name + " is stopping and will restart with an empty volume"
		return nil
	}
	proof := coordinator.Removal{Proof: []coordinator.Check{{Message: "the status of the nodes is unavailable"}}}
	if s.result != nil {
		for _, p := range s.result.Replacements {
			if p.MemberSlot == pod.Name {
				proof = p
			}
		}
	}
	waitReason := coordinator.DescribeFailures(proof.Proof)
	if waitReason == "" {
		// The cache may be stale, and another pod may have been deleted in the meantime.
		if err := r.observePods(ctx, r.Reader, s); err != nil {
			return err
		}
		waitReason = s.othersMissing(pod.Name)
	}
	if waitReason != "" {
		s.maintenance.replacing = fmt.Sprintf("the volume of %s will be replaced once all other replicas are in sync: %s", pod.Name, waitReason)
		return nil
	}
	ordinal, _ := objects.Ordinal(s.kvc.Name, pod.Name)
	if claim := s.claims[ordinal]; claim != nil && claim.DeletionTimestamp == nil {
		if err := r.Delete(ctx, claim, client.Preconditions{UID: &claim.UID}); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete volume claim %s: %w", claim.Name, err)
		}
	}
	runner := r.runners.getOrStart(s.kvc)
	runner.replaced[proof.Node] = true
	waitReason, err := r.removePod(ctx, pod, !podReady(pod))
	if err != nil || waitReason != "" {
		s.maintenance.replacing = fmt.Sprintf("replacing the volume of %s: %s", pod.Name, waitReason)
		return err
	}
	s.maintenance.replacing = pod.Name + " is stopping and will restart with an empty volume"
	r.event(s, corev1.EventTypeNormal, "VolumeReplaced", "Replace", "replacing the volume of %s and rebuilding its replicas from the other nodes: %s", pod.Name, coordinator.Describe(proof.Proof))
	return nil
}

// othersMissing describes another pod or volume that is missing or being deleted, or returns "". Volumes queued for
// replacement do not count.
func (s *scope) othersMissing(pod string) string {
	for n := range s.liveReplicas() {
		name, other, claim := objects.PodName(s.kvc.Name, n), s.pods[n], s.claims[n]
		switch {
		case name == pod:
		case other == nil:
			return "there is no pod " + name
		case other.DeletionTimestamp != nil:
			return name + " is stopping"
		case claim != nil && claim.DeletionTimestamp != nil && other.Annotations[annotationReplace] != "true":
			return "the volume claim of " + name + " is being deleted"
		}
	}
	return ""
}

// removePod removes a pod so that the StatefulSet recreates it. A broken pod is deleted. Any other is evicted, so that
// the disruption budget protects against a concurrent drain. If the pod cannot be removed yet, waitReason says why.
func (r *Reconciler) removePod(ctx context.Context, pod *corev1.Pod, broken bool) (waitReason string, err error) {
	if broken {
		err = r.Delete(ctx, pod, client.Preconditions{UID: &pod.UID})
	} else {
		err = r.evict(ctx, pod)
	}
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return "", nil // the pod was already replaced
	case apierrors.IsTooManyRequests(err):
		return "the PodDisruptionBudget does not allow an eviction right now", nil
	case err != nil:
		return "", fmt.Errorf("remove pod %s: %w", pod.Name, err)
	}
	return "", nil
}
