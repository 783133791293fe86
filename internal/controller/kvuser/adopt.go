package kvuser

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/secrets"
)

// adoptSecret makes the user the owner of a Secret that an earlier KVUser with its name has left. Where the API server forbids that, the
// operator maintains the Secret without an owner.
func (r *Reconciler) adoptSecret(ctx context.Context, u *v1alpha1.KVUser, secret *corev1.Secret) error {
	r.mu.Lock()
	isForbidden := r.unadopted[u.UID]
	r.mu.Unlock()
	if isForbidden || !r.Secrets.MayCreate() || !secrets.IsOrphanOf(secret, u) {
		return nil
	}
	// A pass with a stale KVUser must not undo an orphaning deletion.
	live, err := kubeutil.Find(ctx, r.Reader, &v1alpha1.KVUser{}, u.Namespace, u.Name)
	if err != nil || live == nil || live.UID != u.UID || live.DeletionTimestamp != nil {
		return err
	}
	err = r.Secrets.AddOwner(ctx, secret, *metav1.NewControllerRef(u, v1alpha1.GroupVersion.WithKind("KVUser")))
	if apierrors.IsForbidden(err) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.unadopted[u.UID] = true
	} else if err != nil {
		return fmt.Errorf("adopt an orphaned Secret: %w", err)
	}
	return nil
}
