package objects

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// A policy that a client has set is restored with the data, so the databases that the spec exempts from it must be restored too.
func TestRestoreKeepsEvictionPolicies(t *testing.T) {
	var restored v1alpha1.KVClusterSpec
	original := v1alpha1.KVClusterSpec{
		Eviction: &v1alpha1.EvictionSpec{Databases: []v1alpha1.DatabaseEviction{{Number: 1, Policy: "noeviction"}}},
	}
	require.NoError(t, RestoreSettings(&restored, &original, RestorableSettings()))
	require.Equal(t, original.Eviction, restored.Eviction)
}

// The data may not fit without tiering, but the API server rejects tiering without a memory limit.
func TestRestoreKeepsTieringIfThereIsAMemoryLimit(t *testing.T) {
	original := v1alpha1.KVClusterSpec{Storage: v1alpha1.StorageSpec{Tiering: true}}
	original.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")}
	var all, alone v1alpha1.KVClusterSpec
	require.NoError(t, RestoreSettings(&all, &original, RestorableSettings()))
	require.True(t, all.Storage.Tiering)
	require.NoError(t, RestoreSettings(&alone, &original, []string{"storage.tiering"}))
	require.False(t, alone.Storage.Tiering)
}

func TestTieringIsPassedOnlyIfSet(t *testing.T) {
	var c v1alpha1.KVCluster
	before := container(&c, "image").Env
	c.Spec.Storage.Tiering = true
	require.Equal(t, append(before, *env("RINGKV_TIERING", "true")), container(&c, "image").Env)
}
