package kvcluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// reconcileDepartedClaims marks the claims of departing nodes before the StatefulSet is scaled down, and deletes marked
// claims whose pods are gone. See decideClaim.
func (r *Reconciler) reconcileDepartedClaims(ctx context.Context, s *scope) error {
	if s.result == nil {
		return nil // the state of the nodes is unknown
	}
	members := memberOrdinals(s.kvc.Name, s.result.Members)
	for ordinal, claim := range s.claims {
		if claim.DeletionTimestamp != nil {
			continue
		}
		state := claimState{
			ordinal: ordinal, replicas: s.replicas, live: s.liveReplicas(),
			marked: claim.Annotations[annotationLeft] != "", podGone: s.pods[ordinal] == nil,
			member: slices.Contains(members, ordinal), policy: s.kvc.Spec.Storage.WhenScaled,
		}
		for i := range s.departures {
			if s.departures[i].ordinal == ordinal {
				state.leaves = &s.departures[i]
			}
		}
		var err error
		switch decideClaim(state) {
		case claimMark:
			proof := fmt.Sprintf("epoch %d: %s", s.result.Epoch, state.leaves.why)
			err = r.annotateClaim(ctx, claim, &proof)
		case claimUnmark:
			err = r.annotateClaim(ctx, claim, nil)
		case claimDelete:
			err = r.deleteClaim(ctx, s, ordinal, claim)
		}
		if err != nil {
			return fmt.Errorf("volume claim %s: %w", claim.Name, err)
		}
	}
	return nil
}

// annotateClaim sets annotationLeft to proof, or removes it if proof is nil. It fails if the claim has changed since it
// was read.
func (r *Reconciler) annotateClaim(ctx context.Context, claim *corev1.PersistentVolumeClaim, proof *string) error {
	before := claim.DeepCopy()
	if proof == nil {
		delete(claim.Annotations, annotationLeft)
	} else {
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, annotationLeft, *proof)
	}
	return r.Patch(ctx, claim, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}

// deleteClaim deletes a marked claim. Because the cache may be stale, it first confirms with uncached reads that the
// StatefulSet is scaled down and the pod is gone. Until the StatefulSet controller has seen the lower count, it could create the pod
// and the claim again.
func (r *Reconciler) deleteClaim(ctx context.Context, s *scope, ordinal int, claim *corev1.PersistentVolumeClaim) error {
	sts, err := kubeutil.Find(ctx, r.Reader, &appsv1.StatefulSet{}, s.kvc.Namespace, objects.StatefulSetName(s.kvc.Name))
	if err != nil || sts == nil || sts.Spec.Replicas == nil || int(*sts.Spec.Replicas) > ordinal ||
		sts.Status.ObservedGeneration < sts.Generation {
		return err
	}
	pod, err := kubeutil.Find(ctx, r.Reader, &corev1.Pod{}, s.kvc.Namespace, objects.PodName(s.kvc.Name, ordinal))
	if err != nil || pod != nil {
		return err
	}
	err = r.Delete(ctx, claim, client.Preconditions{UID: &claim.UID, ResourceVersion: &claim.ResourceVersion})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	r.event(s, corev1.EventTypeNormal, "VolumeDeleted", "ScaleIn", "deleted %s (storage.whenScaled is Delete); %s", claim.Name,
		claim.Annotations[annotationLeft])
	return nil
}

// growVolumes resizes the volumes to storage.size and reports those that cannot be provisioned or resized.
func (r *Reconciler) growVolumes(ctx context.Context, s *scope) error {
	if s.oldStatus.ClusterID == "" && s.volumesTooSmall() {
		return nil // recreateClaims replaces them
	}
	wanted := s.kvc.Spec.Storage.Size
	classes := map[string]*storagev1.StorageClass{}
	problems := map[string][]string{} // claim names by problem
	for ordinal := range s.wanted() {
		claim := s.claims[ordinal]
		if claim == nil || claim.DeletionTimestamp != nil || s.isMarkedForMove(claim) {
			continue
		}
		name := ptr.Deref(claim.Spec.StorageClassName, "")
		if _, known := classes[name]; !known && !hasCapacity(claim, wanted) {
			var err error
			if classes[name], err = r.storageClass(ctx, name); err != nil {
				return err
			}
		}
		if why := provisioningProblem(claim, classes[name], r.Clock()); why != "" {
			s.classMissing = s.classMissing || name != "" && classes[name] == nil
			problems[why] = append(problems[why], claim.Name)
			continue
		}
		change := decideResize(claim, wanted, classes[name])
		if change.refused != "" {
			problems[change.refused] = append(problems[change.refused], claim.Name)
			continue
		}
		if change.request != nil {
			if refused, err := r.resizeVolume(ctx, s, claim, *change.request); err != nil {
				return err
			} else if refused {
				continue
			}
		}
		if change.waiting != "" {
			s.growing = append(s.growing, change.waiting)
		}
		if change.waiting != "" && needsRemount(claim, s.pods[ordinal], r.Clock()) {
			s.remounts = append(s.remounts, s.pods[ordinal].Name)
		}
	}
	isWaiting := len(s.growing) > 0 && len(s.remounts) == 0 && !s.maintenance.stopped // a file system grows only while it is mounted
	if r.runners.getOrStart(s.kvc).timers.since("expansion", isWaiting, r.Clock()) > expansionTimeout {
		s.refuse(health.StorageRefused, fmt.Sprintf("no result after %d minutes of %s. `kubectl describe pvc --namespace %s` shows why",
			int(expansionTimeout.Minutes()), joinLimited(s.growing), s.kvc.Namespace))
	}
	for _, fault := range slices.Sorted(maps.Keys(problems)) {
		s.refuse(health.StorageRefused, joinLimited(problems[fault])+": "+fault)
	}
	return nil
}

// hasCapacity reports whether a claim is bound to a large enough volume. In this common case its StorageClass need not
// be read.
func hasCapacity(claim *corev1.PersistentVolumeClaim, wanted resource.Quantity) bool {
	has := claim.Status.Capacity[corev1.ResourceStorage]
	return claim.Spec.VolumeName != "" && has.Cmp(wanted) >= 0
}

// resizeVolume changes the storage request of a claim and reports whether the API server refused.
func (r *Reconciler) resizeVolume(
	ctx context.Context, s *scope, claim *corev1.PersistentVolumeClaim, size resource.Quantity,
) (refused bool, err error) {
	before := claim.DeepCopy()
	asked := before.Spec.Resources.Requests[corev1.ResourceStorage]
	claim.Spec.Resources.Requests[corev1.ResourceStorage] = size
	err = r.Patch(ctx, claim, client.MergeFrom(before))
	switch lower := size.Cmp(asked) < 0; {
	case err == nil && lower:
		r.event(s, corev1.EventTypeNormal, "VolumeGrows", "Resize", "canceled the pending expansion of %s to %s", claim.Name, asked.String())
	case err == nil:
		r.event(s, corev1.EventTypeNormal, "VolumeGrows", "Resize", "expanding %s from %s to %s", claim.Name, claim.Status.Capacity.Storage(),
			size.String())
	case lower && apierrors.IsInvalid(err):
		s.refuse(health.StorageRefused, fmt.Sprintf("%s has %s but still requests %s: canceling an expansion requires Kubernetes 1.32 or "+
			"later; upgrade Kubernetes, or replace this volume (%v)",
			claim.Name, claim.Status.Capacity.Storage(), asked.String(), err))
		return true, nil
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err):
		s.refuse(health.StorageRefused, fmt.Sprintf("cannot expand %s to %s; set storage.size back to %s, or fix the cause: %v",
			claim.Name, size.String(), claim.Status.Capacity.Storage(), err))
		return true, nil
	default:
		return false, fmt.Errorf("resize volume claim %s: %w", claim.Name, err)
	}
	return false, nil
}

// storageClass returns the named StorageClass, or nil if it does not exist.
func (r *Reconciler) storageClass(ctx context.Context, name string) (*storagev1.StorageClass, error) {
	if name == "" {
		return nil, nil
	}
	return kubeutil.Find(ctx, r.Reader, &storagev1.StorageClass{}, "", name)
}

// recreateClaims applies a storage class or size that was corrected before all volumes were provisioned. Neither a
// claim nor a StatefulSet's claim template can take such a change, so both are recreated:
//
//	StatefulSet               action
//	outdated, never started   delete it and its pods, which have no data yet
//	too small for a restore   the same, and delete the empty volumes
//	none                      delete claims that were never bound, before it is created
//	otherwise                 nothing
//
// The third row also cleans up after a deleted KVCluster. recreateClaims returns true if the StatefulSet must not be
// written in this pass.
func (r *Reconciler) recreateClaims(ctx context.Context, s *scope) (bool, error) {
	if set := s.statefulSet; set != nil {
		switch {
		case s.result == nil || s.result.ClusterID != "" || s.oldStatus.ClusterID != "":
			return false, nil
		case s.volumesTooSmall() && !s.restoreConflict:
			if discarded, err := r.discardEmptyVolumes(ctx, s); !discarded {
				return false, err
			}
		case !outdatedTemplate(set, s.kvc.Spec.Storage, s.claims, s.wanted()):
			return false, nil
		}
		err := r.Delete(ctx, set, client.PropagationPolicy(metav1.DeletePropagationBackground), client.Preconditions{UID: &set.UID})
		if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
			return true, nil // the cache is stale
		}
		if err != nil {
			return false, fmt.Errorf("replace StatefulSet %s: %w", set.Name, err)
		}
		r.applier.forget(set.UID)
		r.event(s, corev1.EventTypeNormal, "VolumesRequested", "Create",
			"recreating the volume claims: spec.storage changed before all volumes were provisioned")
		return true, nil
	}
	for _, claim := range s.claims {
		if !neverUsed(claim) {
			continue
		}
		// The StatefulSet that just created this claim may not be cached yet.
		set, err := kubeutil.Find(ctx, r.Reader, &appsv1.StatefulSet{}, s.kvc.Namespace, objects.StatefulSetName(s.kvc.Name))
		if err != nil || set != nil {
			return false, err
		}
		err = r.Delete(ctx, claim, client.Preconditions{UID: &claim.UID, ResourceVersion: &claim.ResourceVersion})
		if client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("delete volume claim %s: %w", claim.Name, err)
		}
	}
	return false, nil
}
