package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// In a foreground deletion the garbage collector deletes a KVCluster's dependents at once, without waiting for the operator's
// finalizer. Whatever has to survive that is arranged while the cluster runs:
//
//	object                          owners                 deleted by
//	volume claims, cluster record   none                   the operator, if storage.whenDeleted says so
//	retained password               the record             the garbage collector, with the record
//	what the final backup needs     KVCluster and record   the garbage collector, once the operator has removed the second owner
//
// The garbage collector keeps an object that has an owner left, and only removes the reference to the KVCluster.

// prepareForDeletion sets up the ownership and annotations described above.
func (r *Reconciler) prepareForDeletion(ctx context.Context, s *scope) error {
	var failures []error
	for _, claim := range s.claims {
		failures = append(failures, kubeutil.PreventPruning(ctx, r, claim))
	}
	runner := r.runners.getOrStart(s.kvc)
	record := runner.store.Object()
	if record == nil || s.coordinatorErr != "" {
		return errors.Join(failures...)
	}
	if !runner.store.Inherited() || s.oldStatus.ClusterID != "" { // see decideRestore
		failures = append(failures, runner.store.Protect(ctx))
	}
	failures = append(failures, r.retainPassword(ctx, s, record))
	for _, o := range r.neededForFinalBackup(s) {
		if runner.ownersFixed[o.GetUID()] || !metav1.IsControlledBy(o, s.kvc) { // see confirmNotDeleted
			continue
		}
		err := r.shareOwnership(ctx, s, o, record, wantsFinalBackup(s.kvc))
		if apierrors.IsForbidden(err) {
			// The API server enforces permissions on owner references. Without this object the final backup may fail, and then
			// the volumes stay.
			ctrl.LoggerFrom(ctx).Info("cannot protect an object from foreground deletion", "error", err.Error())
			runner.ownersFixed[o.GetUID()], err = true, nil
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// neededForFinalBackup lists the objects without which the nodes cannot run, reach each other and the bucket, or be reached by the
// operator. Secrets are included if they were read recently, as every pass does with those in use.
func (r *Reconciler) neededForFinalBackup(s *scope) []client.Object {
	all := []client.Object{orNil(s.statefulSet), orNil(s.headless), orNil(s.account), orNil(s.policy)}
	for _, key := range peerSecrets(s) {
		all = append(all, orNil(r.Secrets.Cached(key)))
	}
	return slices.DeleteFunc(all, func(o client.Object) bool { return o == nil })
}

// peerSecrets are the Secrets that the operator generates for TLS between the nodes.
func peerSecrets(s *scope) (keys []types.NamespacedName) {
	for _, name := range []func(string) string{objects.AuthorityName, objects.PeerSecretName, objects.ViewerSecretName} {
		keys = append(keys, types.NamespacedName{Namespace: s.kvc.Namespace, Name: name(s.kvc.Name)})
	}
	return keys
}

// releaseDependents lets the garbage collector delete the objects that were kept for the final backup.
//
// In a foreground deletion, the collector must have finished first. Once it has seen both owners of an object, it removes the KVCluster
// without checking the resource version. If the record were removed in between, the object would have no owner and never be deleted.
func (r *Reconciler) releaseDependents(ctx context.Context, s *scope, record *corev1.ConfigMap) error {
	if record == nil {
		return nil
	}
	for _, key := range peerSecrets(s) {
		r.Secrets.Forget(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}})
		if _, err := r.Secrets.Get(ctx, key); err != nil && health.AsFinding(err) == nil {
			return err
		}
	}
	for _, o := range r.neededForFinalBackup(s) {
		if err := r.shareOwnership(ctx, s, o, record, false); err != nil && !apierrors.IsForbidden(err) {
			return err
		}
	}
	return nil
}

// shareOwnership adds the record to the owners of one of the cluster's objects, or removes it. Either way the KVCluster is an owner
// afterwards. Objects that neither of them owns are left alone.
func (r *Reconciler) shareOwnership(ctx context.Context, s *scope, o client.Object, record *corev1.ConfigMap, share bool) error {
	isRecord := func(ref metav1.OwnerReference) bool { return ref.UID == record.UID }
	shared, controlled := slices.ContainsFunc(o.GetOwnerReferences(), isRecord), metav1.IsControlledBy(o, s.kvc)
	if !shared && !controlled || controlled && shared == share {
		return nil
	}
	next := o.DeepCopyObject().(client.Object)
	owners := slices.DeleteFunc(next.GetOwnerReferences(), isRecord)
	if metav1.GetControllerOf(o) == nil {
		owners = append(owners, *metav1.NewControllerRef(s.kvc, v1alpha1.GroupVersion.WithKind("KVCluster")))
	}
	if share {
		owners = append(owners, objects.RecordOwner(record))
	}
	next.SetOwnerReferences(owners)
	err := r.Patch(ctx, next, client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{}))
	if secret, ok := o.(*corev1.Secret); ok {
		r.Secrets.Forget(secret)
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update the owners of %T %s: %w", o, o.GetName(), err)
	}
	return nil
}
