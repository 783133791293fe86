package kvcluster

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/secrets"
)

// A KVCluster adopts the objects that an orphaning deletion of its predecessor left running. The applier adopts all but the Secrets.
//
// Where the API server enforces permissions on owner references, changing an object's owners requires the right to delete it, which the
// operator lacks for Secrets and ServiceAccounts. There it uses and maintains them without an owner, and they outlive the KVCluster.

// errDeleted means that the cache does not show the deletion of the KVCluster yet.
var errDeleted = errors.New("the KVCluster has been deleted")

// confirmNotDeleted must be called before a KVCluster becomes the owner of an object. Otherwise a pass with a stale KVCluster could
// undo an orphaning deletion. reader must bypass the cache.
func confirmNotDeleted(ctx context.Context, reader client.Reader, kvc *v1alpha1.KVCluster) error {
	live, err := kubeutil.Find(ctx, reader, &v1alpha1.KVCluster{}, kvc.Namespace, kvc.Name)
	if err == nil && (live == nil || live.UID != kvc.UID || live.DeletionTimestamp != nil) {
		return errDeleted
	}
	return err
}

// adoptSecrets adopts the orphaned Secrets that this pass has read.
func (r *Reconciler) adoptSecrets(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	for _, name := range s.secretNames() {
		secret := r.Secrets.Cached(types.NamespacedName{Namespace: s.kvc.Namespace, Name: name})
		if !r.ManageSecrets || secret == nil || !secrets.IsOrphanOf(secret, s.kvc) || runner.ownersFixed[secret.UID] {
			continue
		}
		if err := confirmNotDeleted(ctx, r.Reader, s.kvc); err != nil {
			return err
		}
		err := r.Secrets.AddOwner(ctx, secret, *metav1.NewControllerRef(s.kvc, v1alpha1.GroupVersion.WithKind("KVCluster")))
		switch {
		case apierrors.IsForbidden(err):
			ctrl.LoggerFrom(ctx).Info("using a Secret without adopting it", "error", err.Error())
			runner.ownersFixed[secret.UID] = true
		case client.IgnoreNotFound(err) != nil:
			return fmt.Errorf("adopt an orphaned Secret: %w", err)
		}
	}
	return nil
}
