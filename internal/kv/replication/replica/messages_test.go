package replica

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// These tests check the number of log writes and messages per entry.

// durableCommit returns the commit index that the replica would find if it restarted now.
func (hs *harness) durableCommit() uint64 {
	other := &harness{t: hs.t, fs: hs.fs.Crash(1, 0), clock: hs.clock}
	return other.openLog().Replicas[0].HardState.Commit
}

func TestCommitIndexIsWrittenWithNextEntryOrTick(t *testing.T) {
	s := newHarness(t)
	s.lead()
	batches := func() uint64 { return s.log.Stats().Batches }
	before := batches()
	s.submit("SET", "k", "v")
	s.sync()
	s.ack(2)
	first := s.r.applied
	require.EqualValues(t, 1, batches()-before, "one write for an entry and its commit")
	s.submit("SET", "k", "w")
	s.sync()
	require.Equal(t, first, s.durableCommit(), "the second entry carries the first one's commit")
	s.ack(2)

	before = batches()
	for range 3 {
		s.r.Tick()
		s.sync()
	}
	require.Equal(t, first+1, s.durableCommit(), "a tick sends the last commit")
	require.EqualValues(t, 1, batches()-before, "once")
}

// commitOf returns the last commit index sent to a voter since the previous take, and requires that the appends carried
// the given number of entries.
func (hs *harness) commitOf(voter uint64, entries int) (commit uint64) {
	got := 0
	for _, m := range hs.take(raftpb.MsgApp) {
		if m.GetTo() == voter {
			got += len(m.GetEntries())
			commit = m.GetCommit()
		}
	}
	require.Equal(hs.t, entries, got)
	return commit
}

func TestCommitIndexIsSentWithNextEntryOrTick(t *testing.T) {
	s := newHarness(t)
	s.lead()
	for _, voter := range []uint64{2, 3} {
		s.ack(voter)
	}
	s.sent = nil
	s.submit("SET", "k", "v")
	s.ack(2)
	s.ack(3)
	first := s.r.applied
	require.Less(t, s.commitOf(2, 1), first, "no message for the commit alone")
	s.submit("SET", "k", "w")
	s.sync()
	require.Equal(t, first, s.commitOf(2, 1), "the second entry carries the first one's commit")
	s.ack(2)
	s.ack(3)
	require.Zero(t, s.commitOf(2, 0))
	s.r.Tick()
	s.sync()
	require.Equal(t, first+1, s.commitOf(2, 0), "a tick sends the last commit")
	s.r.Tick()
	s.sync()
	require.Zero(t, s.commitOf(2, 0), "once")
}

// Once the removal is applied, the leader no longer sends to the removed voter.
func TestRemovedVoterLearnsOfRemoval(t *testing.T) {
	s := newHarness(t)
	s.lead()
	for _, voter := range []uint64{2, 3} {
		s.ack(voter)
	}
	s.sent = nil
	require.NoError(t, s.r.ChangeConfig(&cluster.ChangeConfig{ExpectedIndex: s.r.config.Index, Remove: []uint64{3}}))
	s.sync()
	s.ack(3)
	s.ack(2)
	require.False(t, contains(s.r.config.Voters, 3))
	require.GreaterOrEqual(t, s.commitOf(3, 1), s.r.config.Index)
}

// The batch buffer is reused, so raft must have copied it.
func TestEntriesDoNotAliasBatchBuffer(t *testing.T) {
	s := newHarness(t)
	s.lead()
	index := s.r.log.LastIndex() + 1
	for _, v := range []string{"one", "two", "six"} {
		s.submit("SET", "k", v)
		s.sync()
	}
	entries, err := s.r.log.Entries(index, index+3, 1<<20)
	require.NoError(t, err)
	for i, v := range []string{"one", "two", "six"} {
		require.Contains(t, string(entries[i].Data), v)
	}
}

// A voter that was busy, for example starting up, responds to many heartbeats at once. Resending its missing entries
// for each would delay everything else.
func TestHeartbeatResponsesAreCoalesced(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	s.r.PeerUnreachable("c")
	s.submit("SET", "k", "v")
	s.sync()
	s.take(raftpb.MsgApp)
	for i := range 10 {
		answered := term
		if i == 0 {
			answered-- // a stale response must not suppress the current one
		}
		s.r.Step("c", Message{
			Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(answered)},
		})
	}
	s.round()
	require.Len(t, s.take(raftpb.MsgApp), 1)
}

// TestReplayYieldsBetweenRounds checks that log replay at startup is spread over several rounds.
func TestReplayYieldsBetweenRounds(t *testing.T) {
	s := newHarness(t)
	s.lead()
	value := strings.Repeat("v", maxApplyBytes/2)
	for range 8 {
		s.submit("SET", "k", value)
		s.sync()
		s.ack(2)
	}
	s.r.Tick()
	s.sync()
	s.crash()
	rounds := 1
	for s.r.Flush(); s.r.applied < s.r.rn.BasicStatus().GetCommit(); rounds++ {
		before := s.r.applied
		s.r.Flush()
		require.Greater(t, s.r.applied, before)
	}
	require.Greater(t, rounds, 3)
}
