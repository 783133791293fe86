package coordinator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestEvictableDataDoesNotBlockAMove(t *testing.T) {
	full := &cluster.NodeStatus{MemoryLimit: 1000, MemoryUsed: 980, MemoryEvictable: 700}
	require.Empty(t, capacityProblem(full, 900, 300))
	require.NotEmpty(t, capacityProblem(full, 900, 200))
}

func TestNodeWithTieringNeedsMemoryOnlyForKeys(t *testing.T) {
	const gib = 1 << 30
	on := &node{status: &cluster.NodeStatus{
		MemoryUsed: gib / 100 * 85, MemoryLimit: gib, Tier: &cluster.TierStatus{Enabled: true, KeyBytes: gib / 10, FileLimit: 20 * gib},
	}}
	problem := func(keys, bytes uint64) string {
		return capacityProblem(on.status, bytes, bytes-cluster.TieredMemory(keys, bytes))
	}
	require.Empty(t, problem(5_000_000, 10*gib))
	require.Contains(t, problem(20_000_000, 10*gib), "of memory even with tiering")
	require.Contains(t, problem(20_000_000, gib), "of memory even with tiering", "short values stay in memory")
	on.status.Tier.ColdBytes = 15 * gib
	require.Contains(t, problem(5_000_000, 10*gib), "its volume has space for 5")
}
