package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// startPoll starts a long poll for the changes to the key "k" in partition 0.
func (s *testNode) startPoll(after uint64) *command.Call {
	c := newWatchRequest([]byte("k"), nil, after).Call
	s.node.Submit([]*command.Call{c})
	return c
}

func changesOf(t *testing.T, poll *command.Call) *operations.Changes {
	reply := fixture.Reply(t, poll)
	changes, err := operations.DecodeChanges([]byte(reply))
	require.NoError(t, err, reply)
	return changes
}

// startWatchedCluster returns the leader and the followers of a partition, and a poll that the first follower has forwarded.
func startWatchedCluster(t *testing.T) (leader *testNode, followers []*testNode, poll *command.Call) {
	nodes := startCluster(t, 3, 1, 3)
	leader = waitForLeader(t, nodes, 0)
	followers = slices.DeleteFunc(nodes, func(s *testNode) bool { return s == leader })
	poll = followers[0].startPoll(0)
	fixture.WaitFor(t, "the poll to be parked", func() bool { return leader.node.blocking.ParkedPolls() == 1 })
	return leader, followers, poll
}

// The next leader may no longer have the changes to other keys that the poll has skipped.
func TestAPollReportsItsProgressWhenItsPartitionChanges(t *testing.T) {
	t.Parallel()
	leader, followers, poll := startWatchedCluster(t)
	require.Equal(t, "+OK\r\n", leader.do("SET", "other", "v"))
	split(t, 0, append(followers, leader)...)
	require.Equal(t, &operations.Changes{Revision: 1}, changesOf(t, poll))
}

func TestAWatchOfAQuietKeySurvivesTheCrashOfABusyLeader(t *testing.T) {
	t.Parallel()
	leader, followers, poll := startWatchedCluster(t)
	for _, s := range append(followers, leader) {
		fixture.WaitFor(t, "a longer history", func() (isLonger bool) {
			s.node.replica(0).State().View(func(st *store.Store) { isLonger = st.Feed.HistoryLimit() > s.node.opts.HistoryBytes })
			return isLonger
		})
	}
	write := func(times int) {
		for range times {
			require.Equal(t, "+OK\r\n", leader.do("SET", "other", strings.Repeat("x", 60<<10)))
		}
	}
	write(80) // more than half of the history
	poll = followers[0].startPoll(changesOf(t, poll).Revision)
	write(10) // more than its usual size
	leader.stopAndWaitForPeers(followers...)
	require.Equal(t, "+OK\r\n", followers[0].do("SET", "k", "v"))
	changes := changesOf(t, poll)
	for len(changes.Changes) == 0 {
		changes = changesOf(t, followers[0].startPoll(changes.Revision))
	}
	require.Equal(t, "v", string(changes.Changes[0].Value))
}

func TestANewReplicaHasTheChangesFromBeforeItsSnapshot(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 1)
	from, to := nodes[0], nodes[1]
	if from.node.replica(0) == nil {
		from, to = to, from
	}
	require.Equal(t, "+OK\r\n", from.do("SET", "k", "v"))
	id := from.node.router.ClusterID()
	require.NoError(t, to.node.CreateReplica(t.Context(), cluster.CreateReplica{ClusterID: id, ID: 2}))
	require.NoError(t, from.node.ChangeConfig(t.Context(), cluster.ChangeConfig{
		ClusterID: id, ExpectedIndex: from.node.replica(0).Status().Config.Index, AddLearners: []cluster.Replica{{ID: 2, Node: to.node.ID()}},
	}))
	poll := newWatchRequest([]byte("k"), nil, 0)
	fixture.WaitFor(t, "the snapshot", func() bool { return to.node.Reached(0) > 0 && to.node.replica(0).ReadAny(poll) })
	poll.Call.Finish()
	require.Equal(t, "v", string(changesOf(t, poll.Call).Changes[0].Value))
}
