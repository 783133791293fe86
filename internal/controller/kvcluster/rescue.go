package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Kubernetes cannot undo the deletion of a claim, starts no pod on it, and deletes its volume as soon as its pod is gone. So the claim of
// every member has objects.FinalizerHoldsData, which the operator removes from a deleted claim only once the data is safe:
//
//	pod                 data                                  rescue
//	started             has other replicas                    replaceVolume, one at a time
//	missing or pending  every partition has a quorum without  let the claim go; the node starts empty
//	any                 the only replica, or no quorum left   reserve the volume, and then let the claim go
//
// A volume is reserved by removing the UID from its claimRef. Kubernetes then marks the deleted claim as Lost, never reclaims the volume,
// and binds it to the next claim of that name, which the StatefulSet creates. See syncVolume and syncBoundClaim in its
// pkg/controller/volume/persistentvolume/pv_controller.go.

// reservePatch is the JSON patch that reserves a volume.
const reservePatch = `[{"op":"remove","path":"/spec/claimRef/uid"}]`

func isHeld(claim *corev1.PersistentVolumeClaim) bool {
	return controllerutil.ContainsFinalizer(claim, objects.FinalizerHoldsData)
}

// isUnbound reports whether a deleted claim no longer has its volume, which therefore outlives it.
func isUnbound(claim *corev1.PersistentVolumeClaim) bool {
	return claim != nil && claim.DeletionTimestamp != nil && claim.Status.Phase == corev1.ClaimLost
}

// deletedClaims returns the ordinals of the claims that were deleted by mistake, and still have data.
func (s *scope) deletedClaims() (ordinals []int) {
	for _, n := range slices.Sorted(maps.Keys(s.claims)) {
		claim, pod := s.claims[n], s.pods[n]
		// An operator before 0.6.0 has set no finalizer.
		inUse := s.oldStatus.ClusterID != "" && pod != nil && pod.DeletionTimestamp == nil &&
			pod.Annotations[objects.AnnotationReplaceVolume] != "true" && !s.isMarkedForMove(claim) && !s.isStranded(claim)
		if claim.DeletionTimestamp != nil && (isHeld(claim) || inUse) {
			ordinals = append(ordinals, n)
		}
	}
	return ordinals
}

// isDetached reports whether the claim with an ordinal is deleted, and no node runs on it or ever will.
func (s *scope) isDetached(ordinal int) bool {
	claim, pod := s.claims[ordinal], s.pods[ordinal]
	return claim != nil && claim.DeletionTimestamp != nil && isHeld(claim) && (pod == nil || pod.Status.Phase == corev1.PodPending)
}

// deletedClaimsFinding describes the deleted claims and what happens next, or returns nil.
func (s *scope) deletedClaimsFinding() *health.Finding {
	var names []string
	for _, n := range s.deletedClaims() {
		names = append(names, s.claims[n].Name)
	}
	if len(names) == 0 {
		return nil
	}
	next := "The operator rescues the data, one node at a time; stops, restarts and evictions wait for that"
	switch {
	case len(s.maintenance.rescueSteps) > 0:
		next = strings.Join(s.maintenance.rescueSteps, ". ")
	case s.kvc.Spec.Paused:
		next = "Set spec.paused to false, so that the operator rescues the data"
	case s.maintenance.stopped:
		next = "Set spec.stopped to false, so that the operator rescues the data"
	}
	return new(health.Problemf(health.ClaimsDeleted, "volume claims with data were deleted: %s. %s", joinLimited(names), next))
}

// holdClaims gives the finalizer to the claims of the members, and takes it from all others.
func (r *Reconciler) holdClaims(ctx context.Context, s *scope) error {
	var failures []error
	for n, claim := range s.claims {
		switch {
		case s.result == nil || !s.result.Initialized:
		case !slices.Contains(memberOrdinals(s.kvc.Name, s.result.Members), n):
			failures = append(failures, r.setHeld(ctx, claim, false))
		case claim.DeletionTimestamp == nil && claim.Spec.VolumeName != "":
			failures = append(failures, r.setHeld(ctx, claim, true))
		}
	}
	return errors.Join(failures...)
}

// setHeld adds or removes the finalizer. It fails if the claim has changed since it was read.
func (r *Reconciler) setHeld(ctx context.Context, claim *corev1.PersistentVolumeClaim, held bool) error {
	if isHeld(claim) == held {
		return nil
	}
	next := claim.DeepCopy()
	if held {
		controllerutil.AddFinalizer(next, objects.FinalizerHoldsData)
	} else {
		controllerutil.RemoveFinalizer(next, objects.FinalizerHoldsData)
	}
	err := r.Patch(ctx, next, client.MergeFromWithOptions(claim, client.MergeFromWithOptimisticLock{}))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update the finalizer of volume claim %s: %w", claim.Name, err)
	}
	*claim = *next
	return nil
}

// rescueVolumes handles the deleted claims that replaceVolume cannot.
func (r *Reconciler) rescueVolumes(ctx context.Context, s *scope) error {
	deleted := s.deletedClaims()
	isDown := len(deleted) > 0 && !s.maintenance.stopped && (s.result == nil || !s.result.Health.AllAvailable())
	hasNoQuorum := r.runners.getOrStart(s.kvc).timers.since("deleted claims", isDown, r.Clock()) > podGrace
	if s.maintenance.stopped {
		return nil
	}
	var failures []error
	for _, n := range deleted {
		claim, pod, name := s.claims[n], s.pods[n], objects.PodName(s.kvc.Name, n)
		proof := s.replacementOf(name).Proof
		isServing := pod != nil && podReady(pod)
		switch {
		case isUnbound(claim) && (!isServing || (s.mayRestartForRescue(name) && r.successorRefusal(ctx, s, pod) == "")):
			r.event(s, corev1.EventTypeNormal, "VolumeReattached", "Rescue", "restarting %s with a new claim for its volume %s",
				name, claim.Spec.VolumeName)
			return errors.Join(append(failures, r.letGo(ctx, claim, pod))...)
		case isUnbound(claim):
		case s.isDetached(n) && coordinator.Proven(proof):
			r.event(s, corev1.EventTypeNormal, "VolumeReplaced", "Rescue", "giving %s an empty volume: %s", name, coordinator.Describe(proof))
			return errors.Join(append(failures, r.letGo(ctx, claim, pod))...)
		case s.result != nil && s.result.ReplicationFactor == 1, hasNoQuorum && !isServing:
			failures = append(failures, r.reserveVolume(ctx, s, claim))
		}
	}
	return errors.Join(failures...)
}

// mayRestartForRescue reports whether a restart of a pod interrupts no more than its own replicas.
func (s *scope) mayRestartForRescue(pod string) bool {
	return s.result != nil && s.result.Health.AllFull() && s.othersMissing(pod) == ""
}

// letGo lets Kubernetes finish the deletion of a claim. pod may be nil.
func (r *Reconciler) letGo(ctx context.Context, claim *corev1.PersistentVolumeClaim, pod *corev1.Pod) error {
	if err := r.setHeld(ctx, claim, false); err != nil || pod == nil {
		return err
	}
	return kubeutil.Delete(ctx, r, "pod", pod)
}

// reserveVolume reserves the volume of a deleted claim for the claim's successor. If it cannot, it adds to s.maintenance.rescueSteps.
func (r *Reconciler) reserveVolume(ctx context.Context, s *scope, claim *corev1.PersistentVolumeClaim) error {
	if deleted, err := r.isNamespaceDeleted(ctx, s); deleted || err != nil {
		return err
	}
	volume, err := kubeutil.Find(ctx, r.Reader, &corev1.PersistentVolume{}, "", claim.Spec.VolumeName)
	if volume != nil && volume.Spec.ClaimRef != nil && volume.Spec.ClaimRef.UID == claim.UID {
		if why := s.cannotRebind(volume); why != "" {
			s.maintenance.rescueSteps = append(s.maintenance.rescueSteps, fmt.Sprintf("Volume %s is kept, but no new claim would get it, "+
				"because %s: copy the data by raising replicationFactor, or with a backup", volume.Name, why))
			return nil
		}
		unchanged := fmt.Sprintf(`[{"op":"test","path":"/spec/claimRef/uid","value":%q},`, claim.UID)
		err = r.Patch(ctx, volume, client.RawPatch(types.JSONPatchType, []byte(unchanged+reservePatch[1:])))
	}
	if apierrors.IsForbidden(err) {
		s.maintenance.rescueSteps = append(s.maintenance.rescueSteps, fmt.Sprintf(
			"To keep the data, have an administrator run: kubectl patch pv %s --type json -p '%s'", claim.Spec.VolumeName, reservePatch))
		return nil
	}
	if err != nil {
		return fmt.Errorf("reserve the volume of %s: %w", claim.Name, err)
	}
	return nil
}

// cannotRebind returns why Kubernetes would not bind a reserved volume to a claim from the StatefulSet's template, or "".
func (s *scope) cannotRebind(volume *corev1.PersistentVolume) string {
	size := s.kvc.Spec.Storage.Size
	if s.statefulSet != nil {
		size, _ = claimTemplate(s.statefulSet)
	}
	switch {
	case volume.DeletionTimestamp != nil:
		return "it is being deleted too"
	case volume.Spec.Capacity.Storage().Cmp(size) < 0:
		return "it is smaller than " + size.String()
	case !slices.Contains(volume.Spec.AccessModes, corev1.ReadWriteOnce):
		return "it lacks the access mode ReadWriteOnce"
	case ptr.Deref(volume.Spec.VolumeAttributesClassName, "") != "":
		return "it has a VolumeAttributesClass"
	}
	return ""
}

// keepDeletedVolumes reserves the volumes whose rescue the deletion of a KVCluster interrupts, unless they are to be deleted anyway. It
// reports whether the deletion can go on.
func (r *Reconciler) keepDeletedVolumes(ctx context.Context, s *scope) (bool, error) {
	deleted := s.deletedClaims()
	if len(deleted) == 0 || (s.kvc.Spec.Storage.WhenDeleted == v1alpha1.Delete && !wantsFinalBackup(s.kvc) && !s.isOrphaning()) {
		return true, nil
	}
	if gone, err := r.isNamespaceDeleted(ctx, s); gone || err != nil {
		return gone, err
	}
	done := true
	for _, n := range deleted {
		claim := s.claims[n]
		if isUnbound(claim) || s.goesWithCluster(claim) {
			continue
		}
		done = false
		if err := r.reserveVolume(ctx, s, claim); err != nil {
			return false, err
		}
	}
	return done, nil
}

// goesWithCluster reports whether a claim was deleted together with the KVCluster or after it, and so on purpose.
func (s *scope) goesWithCluster(claim *corev1.PersistentVolumeClaim) bool {
	return claim.DeletionTimestamp != nil && !claim.DeletionTimestamp.Before(s.kvc.DeletionTimestamp)
}

// isNamespaceDeleted reports whether the namespace is being deleted, which is meant to delete the volumes.
func (r *Reconciler) isNamespaceDeleted(ctx context.Context, s *scope) (bool, error) {
	namespace, err := kubeutil.DescribeIfDeleted(ctx, r.Reader, "v1", "Namespace", s.kvc.Namespace)
	if apierrors.IsForbidden(err) {
		return false, nil
	}
	return namespace != "", err
}

// releaseClaims removes the finalizer from the claims of a KVCluster that is gone, or about to be.
func (r *Reconciler) releaseClaims(ctx context.Context, s *scope) error {
	for _, claim := range s.claims {
		if err := r.setHeld(ctx, claim, false); err != nil {
			return err
		}
		if isUnbound(claim) {
			r.event(s, corev1.EventTypeWarning, "VolumeKept", "Delete", "claim %s was deleted, but PersistentVolume %s is kept for a "+
				"new KVCluster with this name", claim.Name, claim.Spec.VolumeName)
		}
	}
	return nil
}

// releaseLeftClaims is releaseClaims for a KVCluster that has disappeared without being finalized.
func (r *Reconciler) releaseLeftClaims(ctx context.Context, key types.NamespacedName) error {
	var claims corev1.PersistentVolumeClaimList
	err := r.List(ctx, &claims, client.InNamespace(key.Namespace), client.MatchingLabelsSelector{Selector: objects.Selector(key.Name)})
	if err != nil {
		return fmt.Errorf("list volume claims: %w", err)
	}
	for i := range claims.Items {
		if !isHeld(&claims.Items[i]) {
			continue
		}
		if kvc, err := kubeutil.Find(ctx, r.Reader, &v1alpha1.KVCluster{}, key.Namespace, key.Name); err != nil || kvc != nil {
			return err
		}
		if err := r.setHeld(ctx, &claims.Items[i], false); err != nil {
			return err
		}
	}
	return nil
}
