package coordinator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestEvictableDataDoesNotBlockAMove(t *testing.T) {
	full := &cluster.NodeStatus{MemoryLimit: 1000, MemoryUsed: 980, MemoryEvictable: 700}
	require.Empty(t, capacityProblem(full, 900, 600))
	require.NotEmpty(t, capacityProblem(full, 900, 700))
}

func TestNodeWithTieringNeedsMemoryOnlyForKeys(t *testing.T) {
	const gib = 1 << 30
	on := &node{status: &cluster.NodeStatus{
		MemoryUsed: gib / 100 * 85, MemoryLimit: gib, Tier: &cluster.TierStatus{Enabled: true, KeyBytes: gib / 10, FileLimit: 20 * gib},
	}}
	problem := func(keys, bytes uint64) string {
		return capacityProblem(on.status, bytes, cluster.TieredMemory(keys, bytes))
	}
	require.Empty(t, problem(5_000_000, 10*gib))
	require.Contains(t, problem(20_000_000, 10*gib), "of memory even with tiering")
	require.Contains(t, problem(20_000_000, gib), "of memory even with tiering", "short values stay in memory")
	on.status.Tier.ColdBytes = 15 * gib
	require.Contains(t, problem(5_000_000, 10*gib), "its volume has space for 5")
}

func TestSearchIndexesNeedMemoryOnTheTargetOfAMove(t *testing.T) {
	fits := func(on cluster.NodeStatus, leader cluster.ReplicaStatus) bool {
		on.MemoryLimit = 10_000
		g := &group{leader: &replicaReport{ReplicaStatus: &leader}}
		return capacityProblem(&on, g.bytes(), g.retained(&node{status: &on})) == ""
	}
	require.True(t, fits(cluster.NodeStatus{}, cluster.ReplicaStatus{Bytes: 5000, IndexBytes: 3000}))
	require.False(t, fits(cluster.NodeStatus{}, cluster.ReplicaStatus{Bytes: 5000, IndexBytes: 5000}))

	cache := cluster.ReplicaStatus{Bytes: 500, Evictable: 500, IndexBytes: 9300}
	require.True(t, fits(cluster.NodeStatus{MemoryUsed: 9800, MemoryEvictable: 500, Replicas: []cluster.ReplicaStatus{cache}}, cache))

	cold := cluster.ReplicaStatus{Keys: 1, Bytes: 20_000, IndexBytes: 5000}
	tiered := cluster.NodeStatus{Tier: &cluster.TierStatus{Enabled: true, FileLimit: 1 << 20}}
	require.True(t, fits(tiered, cold))
	tiered.MemoryUsed, tiered.Replicas = 8500, []cluster.ReplicaStatus{cold}
	require.False(t, fits(tiered, cold), "tiering frees no index")
}
