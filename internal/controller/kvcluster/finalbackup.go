package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// annotationLastBackup records the outcome of the final backup (spec.backup.final) on a KVCluster that is being
// deleted: the backup's name, or noLastBackup. It is persisted because the volumes are deleted after the pods, possibly
// by another operator process.
const (
	annotationLastBackup = "ringkv.dev/last-backup"
	noLastBackup         = "none"
)

// How long a deletion waits for the final backup to start, and to finish.
const (
	finalBackupStartTimeout = 10 * time.Minute
	finalBackupTimeout      = 6 * time.Hour
)

// ensureFinalBackup takes a backup before the volumes are deleted, if spec.backup.final is set. It returns true once
// the pods may be deleted, because the backup has completed or has been abandoned.
func (r *Reconciler) ensureFinalBackup(ctx context.Context, s *scope, record *corev1.ConfigMap) (done bool, err error) {
	if !wantsFinalBackup(s.kvc) || s.kvc.Annotations[annotationLastBackup] != "" || !s.mayHaveData(record) {
		return true, nil
	}
	deletedParent, err := kubeutil.DescribeIfDeleted(ctx, r.Reader, "v1", "Namespace", s.kvc.Namespace)
	if err != nil && !apierrors.IsForbidden(err) { // an outdated RBAC role must not block deletion
		return false, err
	}
	var made *cluster.Backup
	var failure string
	switch {
	case deletedParent != "":
		failure = deletedParent + " is being deleted, along with the pods"
	case s.statefulSet == nil || s.statefulSet.DeletionTimestamp != nil:
		failure = "the StatefulSet was deleted first"
	case s.oldStatus.ClusterID == "":
		failure = "the cluster has not started on its volumes"
	case s.isStandby():
		failure = "the cluster is not the primary"
	case s.isCopy():
		failure = "the cluster runs on a copy of the volumes"
	case s.liveReplicas() == 0:
		failure = "the cluster is stopped"
	}
	if failure == "" {
		if made, failure, err = r.pollFinalBackup(ctx, s); err != nil || made == nil && failure == "" {
			return false, err
		}
	}
	outcome := noLastBackup
	if made != nil {
		outcome = made.Name
		if err := r.Backups.CreateFinal(ctx, s.kvc, made); err != nil {
			return false, err
		}
	}
	before := s.kvc.DeepCopy()
	metav1.SetMetaDataAnnotation(&s.kvc.ObjectMeta, annotationLastBackup, outcome)
	// Use an optimistic lock: a stale cache may lack the outcome that an earlier pass recorded.
	if err := r.Patch(ctx, s.kvc, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return false, client.IgnoreNotFound(fmt.Errorf("record the final backup: %w", err))
	}
	switch {
	case made != nil:
		r.event(s, corev1.EventTypeNormal, "LastBackupMade", "Delete", "backup %s in %s contains all writes acknowledged before %s",
			made.Name, s.kvc.Spec.Backup.URL, formatTime(made.Taken))
	case deletedParent != "":
		// A terminating namespace rejects new events, so the operator's log reports this too.
		ctrl.LoggerFrom(ctx).Info("no final backup was taken", "reason", failure, "backups", s.kvc.Spec.Backup.URL)
		r.event(s, corev1.EventTypeWarning, "LastBackupFailed", "Delete", "no final backup was taken: %s", failure)
	default:
		r.event(s, corev1.EventTypeWarning, "LastBackupFailed", "Delete",
			"the volumes are retained because no final backup was taken: %s. A new KVCluster with this name will reuse them", failure)
	}
	return true, nil
}

// wantsFinalBackup reports whether a final backup is required before the volumes are deleted.
func wantsFinalBackup(kvc *v1alpha1.KVCluster) bool {
	return kvc.Spec.Backup != nil && kvc.Spec.Backup.Final && kvc.Spec.Storage.WhenDeleted == v1alpha1.Delete
}

// mayHaveData reports whether clients may have written to the volumes, under this KVCluster or an earlier one.
func (s *scope) mayHaveData(record *corev1.ConfigMap) bool {
	if neverServed(record) {
		return false
	}
	if record != nil {
		if r, err := objects.ReadRecord(record); err != nil || r.Map != nil {
			return true
		}
	}
	return s.oldStatus.ClusterID != "" || s.inheritedVolumes()
}

// inheritedVolumes reports whether any volume claim is older than the KVCluster.
func (s *scope) inheritedVolumes() bool {
	for _, claim := range s.claims {
		if claim.CreationTimestamp.Before(&s.kvc.CreationTimestamp) {
			return true
		}
	}
	return false
}

// pollFinalBackup returns a complete backup taken after the KVCluster was deleted, and requests one if there is none. A
// non-empty failure explains why the backup was abandoned.
func (r *Reconciler) pollFinalBackup(ctx context.Context, s *scope) (made *cluster.Backup, failure string, err error) {
	// The certificates in use are kept: their Secrets may be gone, and the nodes would not trust new ones.
	if peers := r.runners.getOrStart(s.kvc).peers.Load(); peers == nil || peers.Identity == nil {
		if err := r.reconcilePeerTLS(ctx, s); err != nil {
			return nil, "", err
		}
	}
	// The deletion timestamp is truncated to seconds. Round up to include writes from that second.
	nodes, deleted := r.runners.getOrStart(s.kvc).nodes, s.kvc.DeletionTimestamp.Add(time.Second)
	if r.Clock().Before(deleted) {
		return nil, "", nil
	}
	nodes.Publish(nodes.NewClient(s.oldStatus.ClusterID, r.memberSlots(ctx, s, nil, nil)))
	status, err := nodes.BackupStatus(ctx, nodeclient.BackupFastPollInterval)
	if err == nil {
		if last := newestComplete(status); last != nil && nodeclient.IsRestorable(last) && last.Taken >= cluster.MillisOf(deleted) {
			return last, "", nil
		}
	}
	waited := r.Clock().Sub(deleted)
	if err == nil && status.Running != nil && waited < finalBackupTimeout {
		return nil, "", nil
	}
	if err == nil {
		_, err = nodeclient.CallAny(ctx, nodes.Client().ForBucket(),
			func(ctx context.Context, n cluster.BackupAdmin) (*cluster.BackupProgress, error) {
				return n.StartBackup(ctx, cluster.StartBackup{ClusterID: s.oldStatus.ClusterID})
			})
		nodes.InvalidateBackupStatus()
	}
	switch {
	case errors.Is(err, nodeclient.ErrBusy), waited < finalBackupStartTimeout:
		return nil, "", nil
	case err == nil:
		return nil, "all backup attempts failed", nil
	}
	return nil, err.Error(), nil
}

// neverServed reports whether the record belongs to a cluster whose restore has not finished. Its volumes hold no
// client writes.
func neverServed(record *corev1.ConfigMap) bool {
	if record == nil {
		return false
	}
	r, err := objects.ReadRecord(record)
	return err == nil && r.Map != nil && r.Map.Restore != nil && !r.Map.Restore.Finished
}
