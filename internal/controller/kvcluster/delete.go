package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// delete finalizes a KVCluster that is being deleted:
//
//	storage.whenDeleted    volumes                   record
//	Retain                 kept                      kept
//	Delete                 deleted once their pods   deleted
//	                       are gone
//	Delete, but the final  kept                      kept
//	backup failed
//
// Volumes and record are kept or deleted together: a KVCluster with the same name reuses both, and a record without
// volumes would prevent it from starting. The StatefulSet is deleted first so that it creates no new volumes. Services
// and other dependents are garbage collected. An orphaning deletion keeps everything: see orphan.go.
func (r *Reconciler) delete(ctx context.Context, s *scope) error {
	if !controllerutil.ContainsFinalizer(s.kvc, kubeutil.Finalizer) {
		r.runners.stop(s.key())
		s.skipStatus = true
		return nil
	}
	if err := r.observeDeletion(ctx, s); err != nil {
		s.skipStatus = true
		return err
	}
	record, err := r.record(ctx, s)
	if err != nil {
		return err
	}
	if record == nil {
		if record, err = r.recreateRecord(ctx, s); err != nil {
			return err
		}
	}
	if done, err := r.keepDeletedVolumes(ctx, s); err != nil || !done {
		s.requeueAfter = 2 * time.Second
		return err
	}
	if s.isOrphaning() {
		return r.orphan(ctx, s, record)
	}
	if done, err := r.ensureFinalBackup(ctx, s, record); err != nil || !done {
		s.requeueAfter = nodeclient.BackupFastPollInterval
		return err
	}
	r.runners.stop(s.key())
	for _, o := range s.appliedObjects() {
		r.applier.forget(o.GetUID())
	}
	if s.statefulSet != nil {
		if s.statefulSet.DeletionTimestamp == nil {
			err := r.Delete(ctx, s.statefulSet, client.PropagationPolicy(metav1.DeletePropagationBackground),
				client.Preconditions{UID: &s.statefulSet.UID, ResourceVersion: &s.statefulSet.ResourceVersion})
			if client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("delete StatefulSet %s: %w", s.statefulSet.Name, err)
			}
		}
		s.requeueAfter = time.Second
		return nil // its deletion triggers another pass
	}
	for _, pod := range s.pods {
		if metav1.GetControllerOf(pod) != nil {
			continue
		}
		// A change of the storage class has orphaned the pod, so it is not garbage collected.
		if err := kubeutil.Delete(ctx, r, "pod", pod); err != nil {
			return err
		}
	}
	if controllerutil.ContainsFinalizer(s.kvc, metav1.FinalizerDeleteDependents) {
		s.requeueAfter = time.Second
		return nil // see releaseDependents
	}
	if err := r.releaseDependents(ctx, s, record); err != nil {
		return err
	}
	if s.kvc.Spec.Storage.WhenDeleted == v1alpha1.Delete && s.kvc.Annotations[annotationLastBackup] != noLastBackup || neverServed(record) {
		err = r.deleteData(ctx, s, record)
	} else {
		err = r.keepRecord(ctx, s, record)
	}
	if err != nil || s.awaitsCollector {
		s.requeueAfter = time.Second
		return err
	}
	return r.removeFinalizer(ctx, s)
}

// observeDeletion reads the KVCluster and then its objects, bypassing the cache as isOrphaning requires.
func (r *Reconciler) observeDeletion(ctx context.Context, s *scope) error {
	live, err := kubeutil.Find(ctx, r.Reader, &v1alpha1.KVCluster{}, s.kvc.Namespace, s.kvc.Name)
	if err != nil {
		return err
	}
	if live == nil || live.UID != s.kvc.UID || !controllerutil.ContainsFinalizer(live, kubeutil.Finalizer) {
		return errDeleted // an earlier pass has finished
	}
	s.kvc = live
	if err := observeDependents(ctx, r.Reader, s); err != nil {
		return err
	}
	s.statefulSet, s.service, s.budget = unlessForeign(s, s.statefulSet), unlessForeign(s, s.service), unlessForeign(s, s.budget)
	return r.observePods(ctx, r.Reader, s)
}

// unlessForeign returns o, or nil if it only has the name of one of the cluster's objects. The cache holds no such objects.
func unlessForeign[T any, P objectPointer[T]](s *scope, o P) P {
	if o == nil || !metav1.IsControlledBy(o, s.kvc) && !kubeutil.HasLabels(o, objects.Labels(s.kvc)) {
		return nil
	}
	return o
}

// removeFinalizer is the last step of a deletion.
func (r *Reconciler) removeFinalizer(ctx context.Context, s *scope) error {
	if err := r.Backups.ReleaseAll(ctx, s.kvc); err != nil {
		return err
	}
	if err := errors.Join(r.releaseClaims(ctx, s), r.releaseRecord(ctx, s)); err != nil {
		return err
	}
	before := s.kvc.DeepCopy()
	controllerutil.RemoveFinalizer(s.kvc, kubeutil.Finalizer)
	if err := r.Patch(ctx, s.kvc, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("remove the finalizer: %w", err))
	}
	for _, name := range s.secretNames() { // a new KVCluster with this name would take them for another owner's
		r.Secrets.Forget(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.kvc.Namespace, Name: name}})
	}
	s.skipStatus = true
	return nil
}

// releaseRecord lets users delete the record.
func (r *Reconciler) releaseRecord(ctx context.Context, s *scope) error {
	record, err := r.record(ctx, s)
	if record == nil || record.Annotations[objects.AnnotationInUse] == "" {
		return err
	}
	before := record.DeepCopy()
	delete(record.Annotations, objects.AnnotationInUse)
	if err := r.Patch(ctx, record, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("release ConfigMap %s: %w", record.Name, err)
	}
	return nil
}

// deleteData deletes the volume claims and the record. Kubernetes keeps a claim until its pod is gone.
func (r *Reconciler) deleteData(ctx context.Context, s *scope, record *corev1.ConfigMap) error {
	for _, claim := range s.claims {
		if err := r.setHeld(ctx, claim, false); err != nil {
			return err
		}
		if err := kubeutil.Delete(ctx, r, "volume claim", claim); err != nil {
			return err
		}
	}
	if record == nil {
		return nil
	}
	if err := kubeutil.Delete(ctx, r, "ConfigMap", record); err != nil {
		return err
	}
	r.event(s, corev1.EventTypeNormal, "DataDeleted", "Delete", "deleted %d volumes and the cluster record", len(s.claims))
	return nil
}

// keepRecord ensures that the record and the password outlive the KVCluster. Usually prepareForDeletion has already
// done so.
func (r *Reconciler) keepRecord(ctx context.Context, s *scope, record *corev1.ConfigMap) error {
	if record == nil {
		return nil
	}
	if len(record.OwnerReferences) > 0 {
		before := record.DeepCopy()
		record.OwnerReferences = nil
		if err := r.Patch(ctx, record, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
			return fmt.Errorf("keep ConfigMap %s: %w", record.Name, err)
		}
	}
	if err := kubeutil.PreventPruning(ctx, r, record); err != nil {
		return err
	}
	if err := r.retainPassword(ctx, s, record); err != nil && health.AsFinding(err) == nil { // refused in a namespace that is being deleted
		return err
	}
	if s.awaitsCollector {
		return nil
	}
	r.event(s, corev1.EventTypeNormal, "DataRetained", "Delete",
		"retained %d volumes and the cluster record: a new KVCluster with this name will reuse them", len(s.claims))
	return nil
}

// record returns the cluster's record ConfigMap, or nil if it is missing or has another owner.
func (r *Reconciler) record(ctx context.Context, s *scope) (*corev1.ConfigMap, error) {
	cm, err := kubeutil.Find(ctx, r.Reader, &corev1.ConfigMap{}, s.kvc.Namespace, objects.RecordName(s.kvc.Name))
	if cm == nil {
		return nil, err
	}
	if ref := metav1.GetControllerOf(cm); ref != nil && ref.UID != s.kvc.UID || ref == nil && !kubeutil.HasLabels(cm, objects.Labels(s.kvc)) {
		return nil, nil
	}
	return cm, nil
}
