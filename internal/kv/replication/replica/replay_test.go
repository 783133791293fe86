package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// restartWithTail restarts the replica after a write whose commit index has not reached the log. It returns a function that reports
// whether another replica of the node may replay a large entry from a later time.
func (hs *harness) restartWithTail(commit func()) (othersMayReplay func() bool) {
	req := hs.submit("DEL", "first")
	commit()
	hs.requireOutcome(Done, req)
	hs.replayOrder = NewReplayOrder(1 << 20)
	hs.crash()
	require.Less(hs.t, hs.r.hard.newest.Commit, hs.r.log.LastIndex())
	other := &replayCursor{wake: func() {}}
	return func() bool { return hs.replayOrder.mayApply(other, hs.clock.WallMillis()+1, 1<<20) }
}

func TestReplayWaitsUntilASoleVoterHasCommittedTheEndOfItsLog(t *testing.T) {
	s := newSingleVoterHarness(t)
	othersMayReplay := s.restartWithTail(s.sync)
	for range 2 * tailElections * s.r.timing.ElectionTicks { // the disk is slow, so the replica cannot win its election
		s.r.Tick()
		s.round()
		require.False(t, othersMayReplay())
	}
	s.stabilize()
	require.True(t, othersMayReplay())
}

func TestReplayWaitsForAnElectionButNotForAPartitionWithoutQuorum(t *testing.T) {
	s := newHarness(t)
	s.lead()
	othersMayReplay := s.restartWithTail(func() { s.sync(); s.ack(2) })
	for range tailElections * s.r.timing.ElectionTicks {
		require.False(t, othersMayReplay())
		s.r.Tick()
		s.sync()
	}
	require.True(t, othersMayReplay())
}
