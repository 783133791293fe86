package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// A volume can silently lose synced data. The first heartbeat reveals that, and must quarantine only the affected
// replica instead of crashing the process.
func TestReplicaThatLostAckedEntriesIsQuarantined(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 2, 3)
	require.Equal(t, "+OK\r\n", nodes[0].do("SET", "k", "v"))
	leader := waitForLeader(t, nodes, 0)
	follower := nodes[0]
	if follower == leader {
		follower = nodes[1]
	}
	require.Eventually(t, func() bool {
		status := follower.node.replica(0).Status()
		follower.node.shardOf(0).post(event{from: leader.node.id, msg: &transport.Message{
			Partition: 0,
			Raft: &raftpb.Message{
				Type: raftpb.MsgHeartbeat.Enum(), To: new(follower.node.replica(0).ID()), From: new(leader.node.replica(0).ID()),
				Term: new(status.Term), Commit: new(status.CommitIndex + 1000),
			},
		}})
		return status.State == cluster.ReplicaQuarantined
	}, testTimeout, 10*time.Millisecond)
	require.Contains(t, follower.node.replica(0).Status().Reason, "was confirmed")
	require.NotEqual(t, cluster.ReplicaQuarantined, follower.node.replica(1).Status().State)
	require.Equal(t, bulk("v"), follower.do("GET", "k"))
}
