package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

type disks = map[cluster.NodeID]cluster.DiskCondition

// tickUnsynced runs a tick without syncing the log.
func (hs *harness) tickUnsynced() {
	hs.r.Tick()
	hs.round()
}

// ackUnsynced has voters respond to a heartbeat and acknowledge all entries, without syncing the log.
func (hs *harness) ackUnsynced(voters ...uint64) {
	for _, v := range voters {
		term := new(hs.r.raftTerm)
		hs.stepStamped(v, Message{Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: term}, Echo: hs.clock.mono})
		hs.step(v, &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), Term: term, Index: new(hs.r.log.LastIndex())})
	}
}

func TestLeaderRepliesOnceAQuorumWithoutItHasTheWrite(t *testing.T) {
	hs := newHarness(t)
	hs.lead()
	write := hs.submit("SET", "k", "v")
	hs.ackUnsynced(2)
	hs.tickUnsynced()
	hs.requirePending(write) // only one disk has it
	hs.ackUnsynced(3)
	hs.requireOutcome(Done, write)
}

func TestCandidateLeadsOnlyOnceItsTermIsStored(t *testing.T) {
	hs := newHarness(t)
	require.NoError(t, hs.r.rn.Campaign())
	hs.sync()
	term := new(hs.r.raftTerm + 1)
	hs.step(2, &raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), Term: term})
	hs.step(2, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: term})
	hs.step(3, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: term})
	require.Empty(t, hs.take(raftpb.MsgApp), "after a crash, it could propose other entries in the same term")
	hs.sync()
	require.True(t, hs.r.leading)
}

func TestLeaderResignsOnlyForAMajorityOfBetterDisks(t *testing.T) {
	const slow, stalled = cluster.DiskSlow, cluster.DiskStalled
	for name, test := range map[string]struct {
		disks     disks
		acked     []uint64
		successor uint64
	}{
		"its disk only lags":         {disks{"a": cluster.DiskLagging}, []uint64{2, 3}, 0},
		"its disk is slow":           {disks{"a": slow}, []uint64{2, 3}, 3},
		"another is becoming slow":   {disks{"a": stalled, "b": cluster.DiskLagging}, []uint64{2, 3}, 0},
		"another has not stored all": {disks{"a": stalled}, []uint64{2}, 0},
		"another was just as slow":   {disks{"a": slow, "c": cluster.DiskRecovering}, []uint64{2, 3}, 2},
		"both were just as slow":     {disks{"a": slow, "b": cluster.DiskRecovering, "c": cluster.DiskRecovering}, []uint64{2, 3}, 0},
		"another was only slow":      {disks{"a": stalled, "c": cluster.DiskRecovering}, []uint64{2, 3}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			hs := newHarness(t)
			hs.lead()
			hs.ackUnsynced(2, 3)
			hs.submit("SET", "k", "v")
			hs.ackUnsynced(test.acked...)
			hs.disks = test.disks
			hs.tickUnsynced()
			require.Equal(t, test.successor, hs.r.rn.BasicStatus().LeadTransferee)
		})
	}
}

func TestVoterWithASickDiskCampaignsLast(t *testing.T) {
	ticksUntilCampaign := func(d disks) (ticks int) {
		hs := newHarness(t)
		hs.disks = d
		for ; len(hs.take(raftpb.MsgPreVote)) == 0; ticks++ {
			hs.r.Tick()
			hs.sync()
		}
		return ticks
	}
	longestTimeout := 2 * DefaultTiming().ElectionTicks
	require.Greater(t, ticksUntilCampaign(disks{"a": cluster.DiskSlow}), longestTimeout)
	require.Less(t, ticksUntilCampaign(disks{"a": cluster.DiskSlow, "b": cluster.DiskSlow, "c": cluster.DiskSlow}), longestTimeout)
}

func TestHungFollowerQueuesABoundedNumberOfWrites(t *testing.T) {
	hs := newHarness(t)
	for range 3 * maxPendingWrites {
		hs.step(2, &raftpb.Message{Type: raftpb.MsgApp.Enum(), Term: new(uint64(2)), Index: new(uint64(1)), LogTerm: new(uint64(1))})
	}
	hs.sync()
	require.Len(t, hs.take(raftpb.MsgAppResp), maxPendingWrites)
}
