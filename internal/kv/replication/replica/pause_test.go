package replica

import (
	"bytes"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const pauseTimeout = 250 * time.Millisecond

// pauseResult records the callbacks of a write pause.
type pauseResult struct {
	frozen        *Frozen
	err           error // from PauseWrites
	confirmations []error
}

func (hs *harness) pauseWrites(name string) *pauseResult {
	h := &pauseResult{}
	hs.r.PauseWrites(name, hs.clock.mono+pauseTimeout.Nanoseconds(), func(f *Frozen, err error) { h.frozen, h.err = f, err })
	hs.round()
	return h
}

func (hs *harness) resumeWrites(name string, h *pauseResult) {
	hs.r.ResumeWrites(name, func(err error) { h.confirmations = append(h.confirmations, err) })
	hs.round()
}

// keys returns the number of keys in the frozen state.
func (p *pauseResult) keys(t *testing.T) int {
	var b bytes.Buffer
	_, err := p.frozen.WriteTo(&b)
	require.NoError(t, err)
	st := store.New(0)
	require.NoError(t, st.Restore(&b))
	return st.Len()
}

func TestFrozenStateIncludesOnlyInFlightWrites(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	s.r.lease.acknowledge(2, s.clock.mono)
	before := s.submit("SET", "before", "v")
	h := s.pauseWrites("cut")
	after := s.submit("SET", "after", "v")
	s.sync()
	require.Nil(t, h.frozen, "a write is still in flight")
	s.ack(2)
	s.requireOutcome(Done, before)
	require.NotNil(t, h.frozen)
	require.Equal(t, term, h.frozen.Term)
	require.Equal(t, s.r.applied, h.frozen.Index)

	s.sync()
	require.Equal(t, s.r.applied, s.r.log.LastIndex(), "nothing is proposed during a pause")
	s.requirePending(after)
	s.resumeWrites("cut", h)
	require.Equal(t, []error{nil}, h.confirmations, "it has a lease")
	s.sync()
	s.ack(2)
	s.requireOutcome(Done, after)
	require.Equal(t, 1, h.keys(t))
	h.frozen.Release()
}

func TestResumeWithoutLeaseConfirmsLeadership(t *testing.T) {
	s := newHarness(t)
	s.lead()
	h := s.pauseWrites("cut")
	require.NotNil(t, h.frozen)
	s.sent = nil
	s.resumeWrites("cut", h)
	require.Empty(t, h.confirmations)
	asked := s.take(raftpb.MsgHeartbeat)
	require.NotEmpty(t, asked)
	s.r.reads.expire(s.r, s.clock.mono+time.Hour.Nanoseconds()) // must not drop the confirmation
	s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(s.r.raftTerm), Context: asked[0].GetContext()})
	require.Equal(t, []error{nil}, h.confirmations)

	h = s.pauseWrites("next")
	s.resumeWrites("next", h)
	s.step(3, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(s.r.raftTerm + 1)})
	require.Len(t, h.confirmations, 1)
	require.ErrorIs(t, h.confirmations[0], cluster.ErrNotLeader, "the new leader may already have accepted writes")
}

func TestPauseFailsOnTimeoutOrLeaderChange(t *testing.T) {
	s := newHarness(t)
	s.lead()
	h := s.pauseWrites("cut")
	require.ErrorIs(t, s.pauseWrites("other").err, errAlreadyPaused)
	s.clock.advance(pauseTimeout)
	write := s.submit("SET", "k", "v")
	s.sync()
	s.ack(2)
	s.requireOutcome(Done, write)
	s.resumeWrites("cut", h)
	require.Len(t, h.confirmations, 1)
	require.ErrorIs(t, h.confirmations[0], errPauseEnded)

	s.submit("SET", "k", "v")
	h = s.pauseWrites("late") // waits for the in-flight write
	s.clock.advance(pauseTimeout)
	s.r.Tick()
	require.ErrorIs(t, h.err, errPauseEnded)

	h = s.pauseWrites("lost")
	s.step(3, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(s.r.raftTerm + 1)})
	require.ErrorIs(t, h.err, cluster.ErrNotLeader)
	require.ErrorIs(t, s.pauseWrites("follower").err, cluster.ErrNotLeader)
}

func TestPauseOnFastPath(t *testing.T) {
	s := newSingleVoterHarness(t)
	before := s.submit("SET", "before", "v")
	h := s.pauseWrites("cut")
	require.Nil(t, h.frozen)
	after := s.submit("SET", "after", "v")
	s.sync()
	s.requireOutcome(Done, before)
	require.NotNil(t, h.frozen)
	s.sync()
	s.requirePending(after)
	s.resumeWrites("cut", h)
	require.Equal(t, []error{nil}, h.confirmations)
	s.sync()
	s.requireOutcome(Done, after)
	require.Equal(t, 2, h.keys(t), "including the first key")
}

func TestPauseAndSplitAfterAbortedTransfer(t *testing.T) {
	s, timing := newHarness(t), DefaultTiming()
	s.lead()
	require.NoError(t, s.r.TransferLeader(2))
	s.round()
	require.NotEmpty(t, s.take(raftpb.MsgTimeoutNow))
	require.ErrorIs(t, s.pauseWrites("cut").err, cluster.ErrNotLeader)
	for range 2 * timing.ElectionTicks { // voter 2 responds but does not campaign
		s.clock.advance(timing.Tick)
		s.r.Tick()
		s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(s.r.raftTerm)})
	}
	require.NotNil(t, s.pauseWrites("cut").frozen)
	s.r.CancelPause("cut")
	require.NoError(t, s.r.Split(&cluster.SplitPartition{Into: 1}))
}

func TestSplitWaitsForPruning(t *testing.T) {
	s := newSingleVoterHarness(t)
	for i := range 100 {
		s.submit("SET", strconv.Itoa(i), "v")
	}
	s.sync()
	require.NoError(t, s.r.Split(&cluster.SplitPartition{Into: 1}))
	s.sync()
	s.sync()
	again := &cluster.SplitPartition{Into: 2, Extent: 1}
	require.ErrorIs(t, s.r.Split(again), cluster.ErrConflict)
	require.ErrorContains(t, s.r.Split(again), "still removing the keys")
	for s.r.Reclaim() {
	}
	require.NoError(t, s.r.Split(again))
}
