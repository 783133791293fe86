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
	if kvc, ok := owner.(*v1alpha1.KVCluster); ok && IsOrphanOf(secret, kvc) {
		return true
	}
	return metav1.IsControlledBy(secret, owner)
}

// IsOrphanOf reports whether an earlier KVCluster with the name of kvc left the Secret behind. An ownerless Secret that is newer than
// kvc was detached or created by a user.
func IsOrphanOf(secret *corev1.Secret, kvc *v1alpha1.KVCluster) bool {
	return metav1.GetControllerOf(secret) == nil && kubeutil.HasLabels(secret, objects.Labels(kvc)) &&
		!secret.CreationTimestamp.After(kvc.CreationTimestamp.Time)
}

// AddOwner adds an owner reference to a Secret.
func (s *Store) AddOwner(ctx context.Context, secret *corev1.Secret, owner metav1.OwnerReference) error {
	next := secret.DeepCopy()
	next.OwnerReferences = append(next.OwnerReferences, owner)
	return s.patch(ctx, secret, next)
}
