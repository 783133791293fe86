package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// newWatchRequest returns a long poll for the changes to a key or prefix after a revision.
func newWatchRequest(key, prefix []byte, after uint64) *replica.Request {
	spec, args := operations.ChangesArgs(&operations.ChangesRequest{After: after, Wait: time.Minute, Key: key, Prefix: prefix, Bytes: 1 << 20})
	return &replica.Request{Call: command.NewCall(spec, args, 2)}
}

// A change is applied after the poll has been executed but before it is parked.
func TestChangeBeforeParkingWakesPoll(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "1"))
	req := newWatchRequest([]byte("k"), nil, 1)
	req.Deadline = s.node.clock.Monotonic() + (2 * testTimeout).Nanoseconds()
	require.True(t, s.node.replica(0).ReadAny(req), "the poll runs before any change")
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "2"))
	s.node.router.OnReplicaOutcome(req, replica.Done)
	select {
	case <-req.Call.Done():
		require.Contains(t, string(req.Call.Wait()), "$1\r\n2\r\n")
	case <-time.After(30 * time.Second): // a missed wake-up would take a minute
		t.Fatal("the poll was not woken")
	}
}

// Nothing would wake a poll that was parked on a follower.
func TestLongPollIsParkedOnlyOnLeader(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	leader := waitForLeader(t, nodes, 0)
	follower := nodes[0]
	if follower == leader {
		follower = nodes[1]
	}
	req := newWatchRequest([]byte("k"), nil, 0)
	req.Deadline = follower.node.clock.Monotonic() + (2 * testTimeout).Nanoseconds()
	require.Eventually(t, func() bool { return follower.node.replica(0).ReadAny(req) }, testTimeout, time.Millisecond)
	follower.node.router.OnReplicaOutcome(req, replica.Done)
	require.Eventually(t, func() bool { return follower.node.blocking.ParkedPolls() == 0 }, testTimeout, time.Millisecond,
		"the poll should be forwarded to the leader")
	require.Equal(t, "+OK\r\n", follower.do("SET", "k", "v"))
	select {
	case <-req.Call.Done():
		require.Contains(t, string(req.Call.Wait()), "$1\r\nv\r\n")
	case <-time.After(30 * time.Second): // a missed wake-up would take a minute
		t.Fatal("the poll was not woken")
	}
}

// The leader's clock stands still, so it replies only if the poll has no time left.
func TestAPollThatIsSentAgainKeepsItsTimeout(t *testing.T) {
	t.Parallel()
	nodes := startClusterWithStoppedClock(t, 2, 1)
	leader, s := nodes[0], nodes[1]
	if waitForLeader(t, nodes, 0) == s {
		leader, s = s, leader
	}
	read := s.startBlocked("XREAD", "BLOCK", "200", "STREAMS", keyOf(1, 2), "$")
	fixture.WaitFor(t, "the poll to be parked", func() bool { return leader.node.blocking.ParkedPolls() == 1 })
	s.advance(201 * time.Millisecond)
	split(t, 0, nodes...)
	require.Equal(t, "*-1\r\n", fixture.Reply(t, read))
}
