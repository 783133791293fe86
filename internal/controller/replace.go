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

// annotationReplace on a pod asks for an empty volume in place of the one that it
// has. Its value is "true".
const annotationReplace = "ringkv.dev/replace-volume"

// toReplace is the pod whose volume is to be replaced next; nil for none. One that
// was begun with goes before all others.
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

// replaceVolume deletes the volume of such a pod, and then the pod, when fresh proof
// says that every copy on it exists elsewhere. The claim goes first: it stays until
// the pod is gone, and then the StatefulSet makes a new one. An operator that dies in
// between is followed by one that finds the claim being deleted and goes on, by the
// same proof.
func (r *Reconciler) replaceVolume(ctx context.Context, s *scope) error {
	pod := s.toReplace()
	if pod == nil {
		return nil
	}
	if pod.DeletionTimestamp != nil {
		s.restart.replacing = pod.Name + " is stopping and will restart with an empty volume"
		return nil
	}
	proof := coordinator.Removal{Proof: []coordinator.Check{{Message: "the status of the nodes is unavailable"}}}
	if s.plane != nil {
		for _, p := range s.plane.Replacements {
			if p.Seat == pod.Name {
				proof = p
			}
		}
	}
	waits := coordinator.Why(proof.Proof)
	if waits == "" {
		// The cache may be behind, and another pod may have gone meanwhile.
		if err := r.observePods(ctx, r.Reader, s); err != nil {
			return err
		}
		waits = s.othersMissing(pod.Name)
	}
	if waits != "" {
		s.restart.replacing = fmt.Sprintf("the volume of %s will be replaced once all other replicas are in sync: %s", pod.Name, waits)
		return nil
	}
	ordinal, _ := objects.Ordinal(s.kvc.Name, pod.Name)
	if claim := s.claims[ordinal]; claim != nil && claim.DeletionTimestamp == nil {
		if err := r.Delete(ctx, claim, client.Preconditions{UID: &claim.UID}); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete volume claim %s: %w", claim.Name, err)
		}
	}
	one := r.planes.of(s.kvc)
	one.replaced[proof.Node] = true
	waits, err := r.takeAway(ctx, pod, !podReady(pod))
	if err != nil || waits != "" {
		s.restart.replacing = fmt.Sprintf("replacing the volume of %s: %s", pod.Name, waits)
		return err
	}
	s.restart.replacing = pod.Name + " is stopping and will restart with an empty volume"
	r.event(s, corev1.EventTypeNormal, "VolumeReplaced", "Replace", "replacing the volume of %s and rebuilding its replicas from the other nodes: %s", pod.Name, coordinator.Describe(proof.Proof))
	return nil
}

// othersMissing says which other pod or volume is missing or goes away; empty for
// none. Volumes that wait for their turn here do not count.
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

// takeAway makes room for a new pod. One that serves nothing is deleted, others are
// evicted, so that the disruption budget holds against a drain at the same moment.
// It returns what it has to wait for, if anything.
func (r *Reconciler) takeAway(ctx context.Context, pod *corev1.Pod, broken bool) (waits string, err error) {
	if broken {
		err = r.Delete(ctx, pod, client.Preconditions{UID: &pod.UID})
	} else {
		err = r.evict(ctx, pod)
	}
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return "", nil // it is another pod by now
	case apierrors.IsTooManyRequests(err):
		return "the PodDisruptionBudget does not allow an eviction right now", nil
	case err != nil:
		return "", fmt.Errorf("remove pod %s: %w", pod.Name, err)
	}
	return "", nil
}
