package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// The commit index in the log lags behind acknowledged writes, because it is written with the next entry.
func TestSingleVoterHasNoStaleReadsAfterRestart(t *testing.T) {
	s := newHarnessWithVoters(t, threeVoters().Voters[:1])
	// elect makes the replica leader and leaves the first entry of its term unsynced.
	elect := func() {
		require.NoError(t, s.r.rn.Campaign())
		for range 3 {
			if s.round(); s.r.leading {
				return
			}
			s.work()
		}
		require.Fail(t, "not elected")
	}
	elect()
	s.sync()
	for _, v := range []string{"old", "new"} {
		req := s.submit("SET", "k", v)
		s.sync()
		s.requireOutcome(Done, req)
	}
	s.crash()
	s.clock.advance(time.Minute)
	require.Less(t, s.r.rn.BasicStatus().GetCommit(), s.r.log.LastIndex(), "precondition: the last entry is uncommitted")
	elect()
	read := s.submit("GET", "k")
	s.requirePending(read)
	s.sync()
	s.round() // the read is served in the next round
	s.requireOutcome(Done, read)
	require.Equal(t, "$3\r\nnew\r\n", string(read.Call.Out.Buf))
}

// Raft drops a pending ReadIndex request when the group shrinks to one voter and heartbeat responses stop.
func TestLostReadIndexRequestIsRetried(t *testing.T) {
	s := newHarness(t)
	s.lead()
	s.ack(3)
	s.sent = nil
	read := s.submit("GET", "k")
	asked := func() (newest uint64) {
		for _, m := range s.take(raftpb.MsgHeartbeat) {
			n, err := decodeReadSeq(m.GetContext())
			require.NoError(t, err)
			newest = max(newest, n)
		}
		return newest
	}
	require.EqualValues(t, 1, asked())
	for range readIndexRetryTicks {
		s.r.Tick()
		s.round()
	}
	require.EqualValues(t, 2, asked(), "the request is resent after a timeout")

	require.NoError(t, s.r.ChangeConfig(&cluster.ChangeConfig{ExpectedIndex: s.r.config.Index, Remove: []uint64{2, 3}}))
	s.sync()
	s.requirePending(read)
	for range 2 { // enter and leave the joint configuration
		s.ack(2)
		s.ack(3)
	}
	require.Len(t, s.r.config.Voters, 1)
	s.requireOutcome(Done, read)
}
