package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A call can reach a closed replica, because removal writes a tombstone before the node drops the replica.
func TestCallToClosedReplicaIsNotExecuted(t *testing.T) {
	t.Parallel()
	member := startCluster(t, 1, 1, 1)[0]
	require.Equal(t, "+OK\r\n", member.do("SET", "k", "v"))
	r, s := member.node.replica(0), member.node.replicas.shardOf(0)
	s.do(func() {
		r.Close()
		s.remove(r)
	})
	for _, args := range [][]string{{"SET", "k", "w"}, {"GET", "k"}} {
		c := member.newCall(args...)
		c.Deadline = time.Now().Add(200 * time.Millisecond)
		require.Contains(t, member.submit(c), "has no reachable leader: the command was not executed")
	}
}

// Client connections outlive the node, so calls can arrive after it has stopped.
func TestStoppedNodeRejectsCallsImmediately(t *testing.T) {
	t.Parallel()
	member := startCluster(t, 1, 2, 1)[0]
	n := member.node
	for _, key := range []string{"a", "b", "c"} {
		require.Equal(t, "+OK\r\n", member.do("SET", key, "v"))
	}
	member.stop()
	for _, args := range [][]string{{"SET", "a", "w"}, {"GET", "a"}, {"MGET", "a", "b", "c"}, {"APPEND", "b", "w"}} {
		c := member.newCall(args...)
		n.Submit([]*command.Call{c})
		select {
		case <-c.Done():
			require.Contains(t, string(c.Wait()), "this node is stopping: the command was not executed")
		case <-time.After(time.Minute):
			t.Fatalf("%q got no reply", args)
		}
	}
}
