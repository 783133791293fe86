package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// A voter that is loading a snapshot has the whole log, but ignores the request to campaign.
func TestFailedTransferTriesAnotherVoter(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	answer := func(voters []uint64) {
		for _, voter := range voters {
			s.stepStamped(voter, Message{Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(term)}, Echo: s.clock.mono})
		}
	}
	ignoredTransfer := func(active ...uint64) (to uint64) {
		answer(active)
		require.True(t, s.r.TransferToBestVoter())
		s.sync()
		sent := s.take(raftpb.MsgTimeoutNow)
		require.Len(t, sent, 1)
		for s.r.IsTransferringLeadership() {
			s.clock.advance(s.r.timing.Tick)
			answer(active)
			s.r.Tick()
		}
		return sent[0].GetTo()
	}
	s.ack(3)
	require.ElementsMatch(t, []uint64{2, 3}, []uint64{ignoredTransfer(2, 3), ignoredTransfer(2, 3)})
	ignoredTransfer(2)
	require.EqualValues(t, 2, ignoredTransfer(2))
	require.EqualValues(t, 2, ignoredTransfer(2), "there is no other")
}
