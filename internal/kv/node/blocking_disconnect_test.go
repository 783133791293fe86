package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// When a node stops, its blocked clients are gone, so the leader must not pop elements for them.
func TestWaitersOfStoppedNodeConsumeNothing(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	leader, other := leaderOf(t, 0, nodes...), nodes[0]
	if other == leader {
		other = nodes[1]
	}
	waiting := func() (n int) {
		leader.node.replicas.shardOf(0).do(func() {
			leader.node.replica(0).ReturnWaits(func(*replica.Request) bool { n++; return false })
		})
		return n
	}
	other.startBlocked("BLPOP", "jobs", "0")
	require.Equal(t, 1, waiting())
	other.stop()
	require.Eventually(t, func() bool { return waiting() == 0 }, testTimeout, time.Millisecond)
	require.Equal(t, ":1\r\n", leader.do("RPUSH", "jobs", "a"))
	require.Equal(t, ":1\r\n", leader.do("LLEN", "jobs"))
}
