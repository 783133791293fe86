package secrets

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// A Secret that a user has created with nothing but passwords gets the connection details of a generated one. It stays the user's: it
// gets no owner, and is not deleted with the cluster. Any other Secret is left alone, because its keys may describe another service.

// annotationCompletedFor marks such a Secret with the KVCluster and the user whose details it has, as CLUSTER/USER.
const annotationCompletedFor = "ringkv.dev/completed-for"

func completedFor(kvc *v1alpha1.KVCluster, user string) string { return kvc.Name + "/" + user }

// mayComplete reports whether the operator maintains the derived keys of a Secret that it has not created.
func mayComplete(secret *corev1.Secret, kvc *v1alpha1.KVCluster, user string) bool {
	if metav1.GetControllerOf(secret) != nil || ptr.Deref(secret.Immutable, false) { // its controller would remove the keys again
		return false
	}
	for key := range secret.Data {
		if key != objects.PasswordKey && key != objects.PreviousPasswordKey && key != objects.PasswordHashesKey {
			return secret.Annotations[annotationCompletedFor] == completedFor(kvc, user)
		}
	}
	return true
}

// complete replaces the data of such a Secret. The cluster works without the derived keys, so a refusal is not an error.
func (s *Store) complete(ctx context.Context, secret *corev1.Secret, data map[string][]byte, mark string) error {
	next := secret.DeepCopy()
	next.Data = data
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, annotationCompletedFor, mark)
	if err := s.patch(ctx, secret, next); !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err) {
		return err
	}
	s.remember(secret)
	return nil
}
