package replica

import (
	"bytes"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const holdTime = 250 * time.Millisecond

// pauseResult records the callbacks of a write pause.
type held struct {
	frozen *Frozen
	err    error // from PauseWrites
	proven []error
}

func (s *stand) hold(name string) *held {
	h := &held{}
	s.r.Hold(name, s.clock.mono+holdTime.Nanoseconds(), func(f *Frozen, err error) { h.frozen, h.err = f, err })
	s.round()
	return h
}

func (s *stand) goOn(name string, h *held) {
	s.r.GoOn(name, func(err error) { h.proven = append(h.proven, err) })
	s.round()
}

// keys returns the number of keys in the frozen state.
func (h *held) keys(t *testing.T) int {
	var b bytes.Buffer
	_, err := h.frozen.WriteTo(&b)
	require.NoError(t, err)
	st := store.New(0)
	require.NoError(t, st.Restore(&b))
	return st.Len()
}

func TestAFrozenStateHasWhatWasUnderWayAndNothingLater(t *testing.T) {
	s := newStand(t)
	term := s.lead()
	s.r.acknowledge(2, s.clock.mono)
	before := s.submit("SET", "before", "v")
	h := s.hold("cut")
	after := s.submit("SET", "after", "v")
	s.sync()
	require.Nil(t, h.frozen, "a write is still under way")
	s.confirm(2)
	s.requireOutcome(Done, before)
	require.NotNil(t, h.frozen)
	require.Equal(t, term, h.frozen.Term)
	require.Equal(t, s.r.applied, h.frozen.Index)

	s.sync()
	require.Equal(t, s.r.applied, s.r.log.LastIndex(), "nothing is proposed in a hold")
	s.requireOpen(after)
	s.goOn("cut", h)
	require.Equal(t, []error{nil}, h.proven, "it has a lease")
	s.sync()
	s.confirm(2)
	s.requireOutcome(Done, after)
	require.Equal(t, 1, h.keys(t))
	h.frozen.Release()
}

func TestAHoldWithoutALeaseAsksAQuorumWhetherItStillLeads(t *testing.T) {
	s := newStand(t)
	s.lead()
	h := s.hold("cut")
	require.NotNil(t, h.frozen)
	s.sent = nil
	s.goOn("cut", h)
	require.Empty(t, h.proven)
	asked := s.take(raftpb.MsgHeartbeat)
	require.NotEmpty(t, asked)
	s.r.reads.expire(s.r, s.clock.mono+time.Hour.Nanoseconds()) // must not drop the confirmation
	s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(s.r.raftTerm), Context: asked[0].GetContext()})
	require.Equal(t, []error{nil}, h.proven)

	h = s.hold("next")
	s.goOn("next", h)
	s.step(3, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(s.r.raftTerm + 1)})
	require.Len(t, h.proven, 1)
	require.ErrorIs(t, h.proven[0], cluster.ErrNotLeader, "another one leads: it may have taken writes before")
}

func TestAHoldIsVoidWhenItsTimeIsOverOrItsLeaderHasGone(t *testing.T) {
	s := newStand(t)
	s.lead()
	h := s.hold("cut")
	require.ErrorIs(t, s.hold("other").err, errHeldTwice)
	s.clock.advance(holdTime)
	write := s.submit("SET", "k", "v")
	s.sync()
	s.confirm(2)
	s.requireOutcome(Done, write)
	s.goOn("cut", h)
	require.Len(t, h.proven, 1)
	require.ErrorIs(t, h.proven[0], errHoldOver)

	s.submit("SET", "k", "v")
	h = s.hold("late") // waits for the in-flight write
	s.clock.advance(holdTime)
	s.r.Tick()
	require.ErrorIs(t, h.err, errHoldOver)

	h = s.hold("lost")
	s.step(3, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(s.r.raftTerm + 1)})
	require.ErrorIs(t, h.err, cluster.ErrNotLeader)
	require.ErrorIs(t, s.hold("follower").err, cluster.ErrNotLeader)
}

func TestTheOnlyVoterHoldsAsWell(t *testing.T) {
	s := newLoneStand(t)
	before := s.submit("SET", "before", "v")
	h := s.hold("cut")
	require.Nil(t, h.frozen)
	after := s.submit("SET", "after", "v")
	s.sync()
	s.requireOutcome(Done, before)
	require.NotNil(t, h.frozen)
	s.sync()
	s.requireOpen(after)
	s.goOn("cut", h)
	require.Equal(t, []error{nil}, h.proven)
	s.sync()
	s.requireOutcome(Done, after)
	require.Equal(t, 2, h.keys(t), "and the first one")
}

func TestALeaderWhoseHandOverCameToNothingHoldsAndSplits(t *testing.T) {
	s, timing := newStand(t), DefaultTiming()
	s.lead()
	require.NoError(t, s.r.TransferLeader(2))
	s.round()
	require.NotEmpty(t, s.take(raftpb.MsgTimeoutNow))
	require.ErrorIs(t, s.hold("cut").err, cluster.ErrNotLeader)
	for range 2 * timing.ElectionTicks { // voter 2 responds but does not campaign
		s.clock.advance(timing.Tick)
		s.r.Tick()
		s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(s.r.raftTerm)})
	}
	require.NotNil(t, s.hold("cut").frozen)
	s.r.StopHold("cut")
	require.NoError(t, s.r.Split(&cluster.SplitPartition{Into: 1}))
}

func TestTheNextSplitWaitsForWhatTheLastOneLeft(t *testing.T) {
	s := newLoneStand(t)
	for i := range 100 {
		s.submit("SET", strconv.Itoa(i), "v")
	}
	s.sync()
	require.NoError(t, s.r.Split(&cluster.SplitPartition{Into: 1}))
	s.sync()
	s.sync()
	again := &cluster.SplitPartition{Into: 2, Splits: 1}
	require.ErrorIs(t, s.r.Split(again), cluster.ErrConflict)
	require.ErrorContains(t, s.r.Split(again), "still removing the keys")
	for s.r.Reclaim() {
	}
	require.NoError(t, s.r.Split(again))
}
