package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

func TestEvictionSpecReachesTheClusterSettings(t *testing.T) {
	kvc := &v1alpha1.KVCluster{}
	require.Zero(t, coordinatorSpec(kvc, nil).Settings.Eviction)
	kvc.Spec.Eviction = &v1alpha1.EvictionSpec{
		Policy: "allkeys-lfu", Databases: []v1alpha1.DatabaseEviction{{Number: 2, Policy: "volatile-ttl"}, {Number: 1, Policy: "noeviction"}},
	}
	require.Equal(t, eviction.Settings{Policy: "allkeys-lfu", Databases: "1=noeviction,2=volatile-ttl"},
		coordinatorSpec(kvc, nil).Settings.Eviction)
}
