package secrets

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestOnlyASecretWithNothingButPasswordsIsCompleted(t *testing.T) {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}
	secret := &corev1.Secret{Data: map[string][]byte{"password": nil, "previousPassword": nil}}
	require.True(t, mayComplete(secret, kvc, "jobs"))
	secret.Data["host"] = []byte("postgres")
	require.False(t, mayComplete(secret, kvc, "jobs"))
	secret.Annotations = map[string]string{annotationCompletedFor: "demo/jobs"}
	require.True(t, mayComplete(secret, kvc, "jobs"), "the operator has added the other keys")
	require.False(t, mayComplete(secret, kvc, "checkout"), "two users must not overwrite each other's keys")
	secret.Immutable = new(true)
	require.False(t, mayComplete(secret, kvc, "jobs"))
}
