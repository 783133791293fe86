package kvcluster

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/internal/health"
)

// A running cluster moves to another storage class in three steps, each of which is safe to repeat after a crash:
//
//  1. Every claim of another class is marked with annotationMoveTo.
//  2. The StatefulSet, whose claim template is immutable, is deleted without its pods and recreated.
//  3. replaceVolume replaces the marked volumes one at a time.
//
// Only marked volumes move. A volume that has another class for a different reason, such as one that a user created or that was
// retained from an earlier KVCluster, stays until storage.storageClassName changes.

// annotationMoveTo on a claim names the storage class of the volume that will replace it.
const annotationMoveTo = "ringkv.dev/move-to-storage-class"

// isMarkedForMove reports whether a claim is marked for the class in the spec. A move that has begun to delete the claim finishes
// even if the spec has changed since. claim may be nil.
func (s *scope) isMarkedForMove(claim *corev1.PersistentVolumeClaim) bool {
	if claim == nil {
		return false
	}
	target, marked := claim.Annotations[annotationMoveTo]
	wanted := s.kvc.Spec.Storage.StorageClassName
	return marked && (claim.DeletionTimestamp != nil || wanted != nil && target == *wanted && !ptr.Equal(claim.Spec.StorageClassName, wanted))
}

// createsWantedClass reports whether a claim that is deleted now would be recreated with the class in the spec.
func (s *scope) createsWantedClass() bool {
	if s.statefulSet == nil || s.statefulSet.DeletionTimestamp != nil {
		return false
	}
	_, class := claimTemplate(s.statefulSet)
	return ptr.Equal(class, s.kvc.Spec.Storage.StorageClassName)
}

// changeStorageClass performs the first two steps. It returns true if the StatefulSet must not be written in this pass.
func (r *Reconciler) changeStorageClass(ctx context.Context, s *scope) (bool, error) {
	if s.oldStatus.ClusterID == "" || s.kvc.Spec.Stopped { // see recreateClaims for a cluster that has not started
		return false, nil
	}
	set, wanted := s.statefulSet, s.kvc.Spec.Storage.StorageClassName
	progress := "moving the volumes to StorageClass " + ptr.Deref(wanted, "(default)")
	if set != nil && controllerutil.ContainsFinalizer(set, metav1.FinalizerOrphanDependents) {
		s.maintenance.replacing = progress
		return true, nil
	}
	if set == nil || s.createsWantedClass() {
		for ordinal := range s.wanted() {
			if s.isMarkedForMove(s.claims[ordinal]) {
				s.maintenance.replacing = progress
			}
		}
		return false, nil
	}
	if refusal, err := r.storageClassRefusal(ctx, s); refusal != "" || err != nil {
		if refusal != "" {
			s.refuse(health.StorageRefused, refusal)
		}
		return false, err
	}
	// Other decisions fall back on the live StatefulSet, so it must stay while any of them is pending.
	if len(s.refusals) > 0 {
		return false, nil
	}
	if s.result == nil || s.restoring != nil || s.securityPending || s.heldImage != "" || s.noCertificate != "" || s.noPeerCertificate != "" ||
		s.replicas != s.wanted() || s.liveReplicas() != s.wanted() {
		s.maintenance.replacing = progress + " once the other changes are complete"
		return false, nil
	}
	if err := r.markForMove(ctx, s); err != nil {
		return false, err
	}
	s.maintenance.replacing = progress
	err := r.Delete(ctx, set, client.PropagationPolicy(metav1.DeletePropagationOrphan), client.Preconditions{UID: &set.UID})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return true, nil // the cache is stale
	}
	if err != nil {
		return false, fmt.Errorf("replace StatefulSet %s: %w", set.Name, err)
	}
	r.applier.forget(set.UID)
	r.event(s, corev1.EventTypeNormal, "StorageClassChanged", "Replace", "%s, one at a time", progress)
	return true, nil
}

// claimsOfOtherClass returns the claims in use whose class differs from the one in the spec, if it names one.
func (s *scope) claimsOfOtherClass() []*corev1.PersistentVolumeClaim {
	wanted := s.kvc.Spec.Storage.StorageClassName
	var claims []*corev1.PersistentVolumeClaim
	for ordinal := range s.wanted() {
		claims = append(claims, s.claims[ordinal])
	}
	return slices.DeleteFunc(claims, func(claim *corev1.PersistentVolumeClaim) bool {
		return wanted == nil || claim == nil || ptr.Equal(claim.Spec.StorageClassName, wanted)
	})
}

// storageClassRefusal returns why the volumes cannot move to the class in the spec, or "" if they can.
func (r *Reconciler) storageClassRefusal(ctx context.Context, s *scope) (string, error) {
	if len(s.claimsOfOtherClass()) == 0 {
		return "", nil
	}
	name := *s.kvc.Spec.Storage.StorageClassName
	class, err := r.storageClass(ctx, name)
	switch {
	case err != nil:
		return "", err
	case class == nil && name != "":
		return fmt.Sprintf("StorageClass %s does not exist: create it, or revert storage.storageClassName", name), nil
	case s.kvc.Spec.ReplicationFactor < 2:
		return fmt.Sprintf("cannot move the volumes to StorageClass %s, because each has the only replica of its keys: "+
			"raise replicationFactor for the move, or revert storage.storageClassName", name), nil
	}
	return "", nil
}

func (r *Reconciler) markForMove(ctx context.Context, s *scope) error {
	// A claim that the old template just created may not be cached yet.
	if err := r.observePods(ctx, r.Reader, s); err != nil {
		return err
	}
	for _, claim := range s.claimsOfOtherClass() {
		before := claim.DeepCopy()
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, annotationMoveTo, *s.kvc.Spec.Storage.StorageClassName)
		if err := r.Patch(ctx, claim, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("mark volume claim %s: %w", claim.Name, err)
		}
	}
	return nil
}
