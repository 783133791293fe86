package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestReplicasReportSameKeyVersion(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 2)
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", "apple", "1"))
	require.Equal(t, "+OK\r\n", nodes[1].do("SET", "apple", "123"))
	inspect := func(s *testNode) *cluster.KeyStatus {
		got, err := s.node.Key(t.Context(), []byte("apple"))
		require.NoError(t, err)
		require.Equal(t, s.node.ID(), got.Node)
		return got
	}
	// The follower learns of the commit shortly after the leader.
	require.Eventually(t, func() bool {
		replicas, leaders := 0, 0
		for _, s := range nodes {
			got := inspect(s)
			if got.Replica == 0 {
				require.False(t, got.Found)
				continue
			}
			if got.Found && got.Version == 2 && got.ValueBytes == 3 {
				replicas++
			}
			if got.Role == cluster.RoleLeader {
				leaders++
			}
		}
		return replicas == 2 && leaders == 1
	}, testTimeout, 10*time.Millisecond)

	require.Equal(t, ":1\r\n", nodes[2].do("DEL", "apple"))
	require.Eventually(t, func() bool {
		return !inspect(nodes[0]).Found && !inspect(nodes[1]).Found && !inspect(nodes[2]).Found
	}, testTimeout, 10*time.Millisecond)
}

func TestReplicasReportSameStateHash(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 2)
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", "apple", "1"))
	require.Eventually(t, func() bool {
		var held []*cluster.StateStatus
		for _, s := range nodes {
			got, err := s.node.PartitionState(t.Context(), 0)
			require.NoError(t, err)
			if got.Replica == 0 {
				require.Empty(t, got.Hash)
			} else if got.Revision == 1 {
				held = append(held, got)
			}
		}
		return len(held) == 2 && held[0].Hash == held[1].Hash && held[0].Hash != ""
	}, testTimeout, 10*time.Millisecond)
	before, err := nodes[0].node.PartitionState(t.Context(), 0)
	require.NoError(t, err)
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", "apple", "2"))
	require.Eventually(t, func() bool {
		after, err := nodes[0].node.PartitionState(t.Context(), 0)
		require.NoError(t, err)
		return after.Revision == 2 && after.Hash != before.Hash
	}, testTimeout, 10*time.Millisecond)
}

func TestKeyInspectionFailsBeforeJoin(t *testing.T) {
	_, err := startTestNode(t, "n1").node.Key(t.Context(), []byte("apple"))
	require.ErrorIs(t, err, cluster.ErrNotFound)
}
