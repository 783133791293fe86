package kvcluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Only the nodes can read a backup, so the settings that it records are known once the pods run. If the KVCluster asks for them
// (objects.AnnotationRestoreSettings), the operator writes them into the spec and replaces the empty pods and volumes before any data
// is loaded. Nothing restarts after the restore.

// identityOf is the name under which a KVCluster's backups are listed.
func identityOf(kvc *v1alpha1.KVCluster) cluster.Identity {
	return cluster.Identity{Namespace: kvc.Namespace, Name: kvc.Name}
}

// restoreSettings applies the settings recorded in the backup, if requested. It returns why the restore must not start
// yet, or nil.
func (r *Reconciler) restoreSettings(ctx context.Context, s *scope, found *cluster.FoundBackup) *coordinator.Blocked {
	waiting := &coordinator.Blocked{
		Reason: coordinator.ReasonWaitingForNodes, Message: "updating the pods with the settings of backup " + found.Restore.Backup,
	}
	names, recorded := s.kvc.Annotations[objects.AnnotationRestoreSettings], objects.ReadSettings(found.Spec)
	switch {
	case names == "" || recorded == nil:
		return nil
	case s.kvc.Annotations[objects.AnnotationSettingsRestored] == "":
	case s.podsMatchSpec():
		return nil
	default:
		return waiting
	}
	next, wanted := s.kvc.DeepCopy(), strings.Split(strings.ReplaceAll(names, " ", ""), ",")
	if next.Spec.Backup == nil && slices.Contains(wanted, objects.SettingBackup) && found.Backup.Identity == identityOf(s.kvc) {
		// This cluster replaces the one that took the backup. A restore under another name is treated as a trial and
		// takes no backups unless configured to.
		next.Spec.Backup = &v1alpha1.BackupSpec{BackupPlace: next.Spec.Restore.BackupPlace}
	}
	err := objects.RestoreSettings(&next.Spec, recorded, wanted)
	if err == nil {
		next.Annotations[objects.AnnotationSettingsRestored] = found.Restore.Backup
		err = r.Patch(ctx, next, client.MergeFromWithOptions(s.kvc, client.MergeFromWithOptimisticLock{}))
	}
	switch {
	case err == nil:
		r.event(s, corev1.EventTypeNormal, "SettingsRestored", "Restore", "applied these settings from backup %s to the spec: %s",
			found.Restore.Backup, names)
	case !apierrors.IsConflict(err):
		return &coordinator.Blocked{Reason: health.ApplyFailed, Message: fmt.Sprintf(
			"the settings of backup %s cannot be applied; to restore without them, remove the annotation %s: %v",
			found.Restore.Backup, objects.AnnotationRestoreSettings, err)}
	}
	return waiting
}

// podsMatchSpec reports whether the pods and volumes match the spec in all settings that a backup can change.
func (s *scope) podsMatchSpec() bool {
	set := s.statefulSet
	if set == nil || set.Status.ObservedGeneration < set.Generation || s.volumesTooSmall() || !s.podsHaveBackupMounts() ||
		!equality.Semantic.DeepEqual(set.Spec.Template.Spec.Containers[0].Resources, s.kvc.Spec.Resources) {
		return false
	}
	for _, pod := range s.pods {
		if pod.DeletionTimestamp != nil || !metav1.IsControlledBy(pod, set) || !objects.IsPodCurrent(set, pod) {
			return false
		}
	}
	return len(s.maintenance.losingVolume) == 0
}

// volumesTooSmall reports whether the volumes created for a restore are smaller than the restored storage.size.
func (s *scope) volumesTooSmall() bool {
	if s.statefulSet == nil || s.kvc.Spec.Restore == nil || s.kvc.Annotations[objects.AnnotationSettingsRestored] == "" ||
		s.inheritedVolumes() {
		return false
	}
	size, _ := claimTemplate(s.statefulSet)
	return size.Cmp(s.kvc.Spec.Storage.Size) < 0
}

// discardEmptyVolumes deletes the volume claims of a cluster without a map, if every node has just reported that its volume belongs to
// no cluster. Not every storage class can expand volumes.
func (r *Reconciler) discardEmptyVolumes(ctx context.Context, s *scope) (discarded bool, err error) {
	for ordinal, claim := range s.claims {
		node, reported := s.nodeStatuses[objects.PodName(s.kvc.Name, ordinal)]
		if claim.DeletionTimestamp == nil && !neverUsed(claim) && (!reported || node.ClusterID != "" || node.Restore != nil) {
			return false, nil
		}
	}
	for _, claim := range s.claims {
		if err := kubeutil.Delete(ctx, r, "volume claim", claim); err != nil {
			return false, err
		}
	}
	return true, nil
}
