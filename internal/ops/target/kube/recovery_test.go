package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestRestoreOverRetainedVolumesFailsAtOnce(t *testing.T) {
	observed := targettest.Observe(1, 1, 1)
	_, record := demo(observed)
	k, _, _ := open(t, observed, "demo", record)
	options := target.RestoreOptions{RestoreRequest: cluster.RestoreRequest{Location: cluster.BackupLocation{URL: "s3://acme"}}}
	manifest, err := k.Manifest(t.Context(), options)
	require.NoError(t, err)
	require.ErrorContains(t, k.Create(t.Context(), manifest), "DataFound: data from an earlier KVCluster demo still exists")
	_, err = k.get(t.Context())
	require.Error(t, err, "nothing is created")
}

func TestRequestsAreRecordedInAnnotations(t *testing.T) {
	observed := targettest.Observe(1, 1, 1)
	kvc, record := demo(observed)
	kvc.Spec.Access = new(v1alpha1.AccessSpec)
	k, c, _ := open(t, observed, "demo", kvc, record, secretWith("demo-access", map[string]string{"password": "own", "passwordHashes": "5d"}))
	for _, id := range []string{"5d41", ""} {
		require.NoError(t, k.ConfirmRecovery(t.Context(), id))
		stored, err := k.get(t.Context())
		require.NoError(t, err)
		require.Equal(t, id, stored.Annotations[objects.AnnotationConfirmRecovery])
	}

	_, err := k.Rotate(t.Context(), "default", "", nil)
	require.NoError(t, err)
	var secret corev1.Secret
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "demo-access"}, &secret))
	require.Equal(t, kvc.Status.ClusterID+"-1", secret.Annotations[objects.AnnotationRevokeInherited])
	require.Equal(t, map[string][]byte{"password": []byte("own")}, secret.Data, "imported passwords are revoked too")
}
