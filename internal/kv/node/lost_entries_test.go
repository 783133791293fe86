package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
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
		follower.node.replicas.shardOf(0).post(event{from: leader.node.id, msg: &transport.Message{
			Partition: 0,
			Raft: &raftpb.Message{
				Type: raftpb.MsgHeartbeat.Enum(), To: new(follower.node.replica(0).ID()), From: new(leader.node.replica(0).ID()),
				Term: new(status.Term), Commit: new(status.CommitIndex + 1000),
			},
		}})
		return status.State == cluster.ReplicaQuarantined
	}, testTimeout, 10*time.Millisecond)
	require.Contains(t, follower.node.replica(0).Status().Reason, "was acknowledged")
	require.NotEqual(t, cluster.ReplicaQuarantined, follower.node.replica(1).Status().State)
	require.Equal(t, bulk("v"), follower.do("GET", "k"))
}

// A replica whose log was truncated votes only once all voters have told it where their logs end. A node that skipped a split has never
// created its voter of the child, so the child could never elect a leader again if that node did not respond for it.
func TestNodeAnswersTailQueryForReplicaThatItNeverHad(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1, 1, 1)[0].node
	n.replicas.mu.Lock()
	n.replicas.tombstones[2] = 4
	n.replicas.mu.Unlock()
	const tailQuery, tailResponse raftpb.MessageType = 100, 101
	for partition, want := range map[uint32][]raftpb.MessageType{1: {tailResponse}, 2: nil} {
		var got []raftpb.MessageType
		s := n.replicas.shardOf(partition)
		s.do(func() {
			query := &raftpb.Message{Type: tailQuery.Enum(), From: new(uint64(1)), To: new(uint64(3)), Context: make([]byte, 8)}
			s.handle(&event{from: "peer", msg: &transport.Message{Partition: partition, Raft: query}})
			for _, o := range s.out {
				for _, m := range o.messages {
					if m.Partition == partition {
						got = append(got, m.Raft.GetType())
					}
				}
			}
		})
		require.Equal(t, want, got, "partition %d", partition)
	}
}
