package kvcluster

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// An orphaning deletion (kubectl delete --cascade=orphan) keeps all of a cluster's objects, whatever storage.whenDeleted says.
// Kubernetes performs it in three steps, and does not wait for the operator:
//
//  1. The API server sets the deletion timestamp and adds the finalizer "orphan", in one write.
//  2. The garbage collector removes the KVCluster from the owners of its dependents.
//  3. The garbage collector removes the finalizer.
//
// So the operator sees either the finalizer or ownerless dependents, provided that it reads the KVCluster first and bypasses the cache.

// isOrphaning reports whether the KVCluster is being deleted without its dependents.
//
// One ownerless object is enough, because the garbage collector can miss an object that was just written. Objects that the record also
// owns prove nothing: they lose the KVCluster in a foreground deletion too (see retain.go). Neither do Secrets and the ServiceAccount,
// which the operator cannot always adopt (see adopt.go).
func (s *scope) isOrphaning() bool {
	ownerless := func(o client.Object) bool {
		return o != nil && metav1.GetControllerOf(o) == nil && !slices.ContainsFunc(o.GetOwnerReferences(), s.isRecord)
	}
	return controllerutil.ContainsFinalizer(s.kvc, metav1.FinalizerOrphanDependents) ||
		slices.ContainsFunc([]client.Object{orNil(s.statefulSet), orNil(s.service), orNil(s.budget)}, ownerless)
}

func (s *scope) isRecord(ref metav1.OwnerReference) bool {
	return ref.Kind == "ConfigMap" && ref.Name == objects.RecordName(s.kvc.Name)
}

// orphan finalizes a KVCluster that is deleted without its dependents. It takes no final backup, because no data is deleted.
func (r *Reconciler) orphan(ctx context.Context, s *scope, record *corev1.ConfigMap) error {
	r.runners.stop(s.key())
	dependents := s.appliedObjects()
	for _, name := range s.secretNames() {
		if name == objects.RetainedPasswordName(s.kvc.Name) {
			continue // it stays with the record
		}
		secret, err := kubeutil.Find(ctx, r.Reader, &corev1.Secret{}, s.kvc.Namespace, name)
		if err != nil && !apierrors.IsForbidden(err) {
			return err
		}
		if secret != nil {
			r.Secrets.Forget(secret)
			dependents = append(dependents, secret)
		}
	}
	if record != nil {
		dependents = append(dependents, record)
	}
	for _, o := range dependents {
		r.applier.forget(o.GetUID())
		if err := r.disown(ctx, s, o); err != nil {
			return err
		}
	}
	if err := r.removeFinalizer(ctx, s); err != nil {
		return err
	}
	r.event(s, corev1.EventTypeNormal, "Orphaned", "Delete",
		"kept %d pods, %d volumes and all other objects: a new KVCluster with this name will adopt them", len(s.pods), len(s.claims))
	return nil
}

// disown removes the KVCluster and the record from the owners of an object. If the operator is not allowed to, it leaves the object to
// the garbage collector.
func (r *Reconciler) disown(ctx context.Context, s *scope, o client.Object) error {
	owners := slices.DeleteFunc(slices.Clone(o.GetOwnerReferences()), func(ref metav1.OwnerReference) bool {
		return ref.UID == s.kvc.UID || s.isRecord(ref)
	})
	if len(owners) == len(o.GetOwnerReferences()) {
		return nil
	}
	next := o.DeepCopyObject().(client.Object)
	next.SetOwnerReferences(owners)
	err := r.Patch(ctx, next, client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{}))
	if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
		return fmt.Errorf("remove the owners of %T %s: %w", o, o.GetName(), err)
	}
	return nil
}
