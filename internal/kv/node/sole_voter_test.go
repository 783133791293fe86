package node

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// With two voters, both have every acknowledged write, so either can continue alone. The change must survive a restart,
// and the other node must not disrupt the survivor when it returns.
func TestForceSoleVoterKeepsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 2)
	survivor, other := nodes[0], nodes[1]
	require.Equal(t, "+OK\r\n", survivor.do("SET", "k", "before"))
	status := func() cluster.ReplicaStatus { return survivor.node.replica(0).Status() }
	config := status().Config
	request := cluster.SoleVoter{ClusterID: survivor.node.router.ClusterID(), Partition: 0, ID: status().ID, ExpectedIndex: config.Index}

	require.ErrorIs(t, survivor.node.ForceSoleVoter(context.Background(), request), cluster.ErrConflict, "there is still a leader")
	other.stop()
	require.Eventually(t, func() bool { return status().Leader == 0 }, testTimeout, 10*time.Millisecond)
	late := request
	late.ExpectedIndex++
	require.ErrorIs(t, survivor.node.ForceSoleVoter(context.Background(), late), cluster.ErrConflict, "the configuration index does not match")

	require.NoError(t, survivor.node.ForceSoleVoter(context.Background(), request))
	require.Eventually(t, func() bool { return status().Role == cluster.RoleLeader }, testTimeout, 10*time.Millisecond)
	require.Equal(t, []cluster.Replica{{ID: request.ID, Node: survivor.node.ID()}}, status().Config.Voters)
	require.Greater(t, status().Config.Index, config.Index, "changes based on the old configuration must be rejected")
	require.Equal(t, bulk("before"), survivor.do("GET", "k"))
	require.Equal(t, "+OK\r\n", survivor.do("SET", "k", "alone"))

	survivor.stop()
	survivor.start()
	waitReady(t, survivor)
	require.Equal(t, bulk("alone"), survivor.do("GET", "k"))

	other.start()
	// Wait long enough for it to start an election and lose.
	for end := time.Now().Add(3 * time.Duration(survivor.node.timing.ElectionTicks) * survivor.node.timing.Tick); time.Now().Before(end); {
		require.Equal(t, "+OK\r\n", survivor.do("SET", "k", "with the other back"))
		require.Equal(t, bulk("with the other back"), survivor.do("GET", "k"))
	}
	require.Len(t, status().Config.Voters, 1)
}
