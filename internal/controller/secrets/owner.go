package secrets

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// BelongsTo reports whether the operator maintains a Secret for owner.
func BelongsTo(secret *corev1.Secret, owner client.Object) bool {
	return IsOrphanOf(secret, owner) || metav1.IsControlledBy(secret, owner)
}

// IsOrphanOf reports whether the operator created the Secret for an earlier KVCluster or KVUser with the name of owner. An orphaning
// deletion leaves such a Secret, and so does a restore of the namespace that drops owner references. An ownerless Secret that is newer
// than owner was detached or created by a user.
func IsOrphanOf(secret *corev1.Secret, owner client.Object) bool {
	if metav1.GetControllerOf(secret) != nil || secret.CreationTimestamp.After(owner.GetCreationTimestamp().Time) {
		return false
	}
	switch o := owner.(type) {
	case *v1alpha1.KVCluster:
		return kubeutil.HasLabels(secret, objects.Labels(o))
	case *v1alpha1.KVUser:
		return objects.IsUserSecret(secret, o)
	}
	return false
}

// AddOwner adds an owner reference to a Secret.
func (s *Store) AddOwner(ctx context.Context, secret *corev1.Secret, owner metav1.OwnerReference) error {
	next := secret.DeepCopy()
	next.OwnerReferences = append(next.OwnerReferences, owner)
	return s.patch(ctx, secret, next)
}
