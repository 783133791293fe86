package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// followLostLeader makes voter 2 the leader of term 5 with one entry, and then breaks its connection.
func followLostLeader(t *testing.T) *harness {
	return followWithLease(t, DefaultTiming().leaseDuration())
}

// followWithLease is like followLostLeader, for a leader that advertises the given lease duration.
func followWithLease(t *testing.T, lease time.Duration) *harness {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "SET", "k", "v")))
	s.sync()
	s.stepStamped(2, Message{
		Raft: &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(5))}, SentAt: 1, Echo: lease.Nanoseconds(),
	})
	s.take(raftpb.MsgPreVote)
	s.r.PeerUnreachable("b")
	return s
}

// ticks advances n ticks and returns those in which the voter campaigned.
func (hs *harness) ticks(n int) (campaigned []int) {
	for i := range n {
		hs.r.Tick()
		hs.sync()
		if len(hs.take(raftpb.MsgPreVote)) > 0 {
			campaigned = append(campaigned, i+1)
		}
	}
	return campaigned
}

// leaseTicks returns the number of ticks during which no voter campaigns.
func leaseTicks(s *harness) int { return s.r.timing.LeaseTicks }

func shorterLog() *raftpb.Message {
	return &raftpb.Message{
		Type: raftpb.MsgPreVote.Enum(), Term: new(uint64(6)), Index: new(uint64(initialIndex)), LogTerm: new(uint64(initialTerm)),
	}
}

// Voter 1 campaigns first, and repeatedly, because voter 3 may have heard from the leader slightly later.
func TestLostLeaderIsReplacedWhenLeaseExpires(t *testing.T) {
	s := followLostLeader(t)
	require.Empty(t, s.ticks(leaseTicks(s)))
	require.Equal(t, []int{1, 2, 3}, s.ticks(turnTicks))
}

// A candidate with a shorter log cannot get this voter's vote.
func TestVoterWithLongerLogCampaignsOutOfTurn(t *testing.T) {
	s := followLostLeader(t)
	require.Empty(t, s.ticks(leaseTicks(s)), "the voter honors the lease")
	s.step(3, shorterLog())
	require.Empty(t, s.take(raftpb.MsgPreVote), "even then")
	require.Equal(t, []int{1}, s.ticks(1))
	s.step(3, shorterLog())
	s.round()
	require.NotEmpty(t, s.take(raftpb.MsgPreVote), "at once")
}

func TestReconnectedLeaderIsNotReplaced(t *testing.T) {
	s := followLostLeader(t)
	require.Empty(t, s.ticks(leaseTicks(s)))
	s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(5))})
	require.Empty(t, s.ticks(leaseTicks(s)+1))
}

// After voter 1's turn the next ticks belong to voter 3, and raft's election timeout must not interfere.
func TestVotersCampaignInTurns(t *testing.T) {
	for range 50 { // the election timeout is random
		s := followLostLeader(t)
		require.Empty(t, s.ticks(leaseTicks(s)))
		require.Equal(t, []int{1, 2, 3}, s.ticks(2*turnTicks))
	}
}

// wouldVote reports whether the voter would support voter 3, whose log is as up to date as its own, against the leader
// of a term.
func (hs *harness) wouldVote(leader uint64) bool {
	last := hs.r.log.LastIndex()
	hs.step(3, &raftpb.Message{Type: raftpb.MsgPreVote.Enum(), Term: new(leader + 1), Index: new(last), LogTerm: new(leader)})
	hs.sync()
	answers := hs.take(raftpb.MsgPreVoteResp)
	return len(answers) == 1 && !answers[0].GetReject()
}

// The lease period bounds both how long leases are safe and how soon a crashed leader is replaced.
func TestVoterWithholdsVoteOnlyDuringLease(t *testing.T) {
	s := followWithLease(t, DefaultTiming().leaseDuration())
	require.Empty(t, s.ticks(leaseTicks(s)-1))
	require.False(t, s.wouldVote(5), "the leader's lease depends on this voter")
	s.ticks(1)
	require.True(t, s.wouldVote(5))
}

// An older leader advertises no lease duration and relies on the full election timeout.
func TestOlderLeaderGetsFullElectionTimeout(t *testing.T) {
	s := followWithLease(t, 0)
	require.Empty(t, s.ticks(s.r.timing.ElectionTicks-1))
	require.False(t, s.wouldVote(5))
}

// A voter that lost its connection to the leader sends it vote requests too.
func TestLeaderIgnoresVoteRequests(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	for range s.r.timing.ElectionTicks - 1 {
		s.ticks(1)
		require.False(t, s.wouldVote(term))
	}
}
