package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// newSingleVoterHarness starts the only voter of a group, elects it and performs one write.
func newSingleVoterHarness(t *testing.T) *harness {
	s := newHarnessWithVoters(t, threeVoters().Voters[:1])
	s.enterFastPath()
	return s
}

// enterFastPath waits until the only voter is leader and performs a write on the fast path.
func (hs *harness) enterFastPath() {
	hs.t.Helper()
	for range 3 * hs.r.timing.ElectionTicks {
		hs.r.Tick()
		hs.sync()
	}
	req := hs.submit("SET", "first", "v")
	hs.sync()
	hs.requireOutcome(Done, req)
	require.NotNil(hs.t, hs.r.fastPath, "the replica is the only member")
}

// stabilize runs enough rounds for raft to take over from the fast path.
func (hs *harness) stabilize() {
	for range 6 {
		hs.sync()
	}
}

// addLearnerRequest returns a request that adds a learner.
func (hs *harness) addLearnerRequest(id uint64, node cluster.NodeID) *cluster.ChangeConfig {
	return &cluster.ChangeConfig{ExpectedIndex: hs.r.config.Index, AddLearners: []cluster.Replica{{ID: id, Node: node}}}
}

func TestFastPathAcknowledgesAfterSync(t *testing.T) {
	s := newSingleVoterHarness(t)
	req, next := s.submit("INCR", "n"), s.submit("INCR", "n")
	s.requirePending(req)
	s.sync()
	s.requireOutcome(Done, req)
	s.requirePending(next) // it is in the next batch
	require.Equal(t, ":1\r\n", string(req.Call.Out.Buf))
	s.crash()
	s.enterFastPath()
	require.Contains(t, []string{"$1\r\n1\r\n", "$1\r\n2\r\n"}, s.read(1<<50, "GET", "n"))
}

func TestFastPathWritesSurviveCrash(t *testing.T) {
	s := newSingleVoterHarness(t)
	for i := range 20 {
		req := s.submit("INCR", "n")
		s.sync()
		s.requireOutcome(Done, req)
		if i%5 == 0 {
			s.crash()
			s.enterFastPath()
		}
	}
	s.crash()
	s.enterFastPath()
	require.Equal(t, "$2\r\n20\r\n", s.read(1, "GET", "n"))
}

// TestAddingLearnerLeavesFastPath checks that the change succeeds although raft must be reelected first, and that an
// unsynced write is executed exactly once and acknowledged.
func TestAddingLearnerLeavesFastPath(t *testing.T) {
	s := newSingleVoterHarness(t)
	term := s.r.raftTerm
	open := s.submit("INCR", "n")
	require.NoError(t, s.r.ChangeConfig(s.addLearnerRequest(2, "b")))
	require.Nil(t, s.r.fastPath)
	s.requirePending(open)
	s.stabilize()
	s.requireOutcome(Done, open)
	require.Equal(t, ":1\r\n", string(open.Call.Out.Buf))
	require.Greater(t, s.r.raftTerm, term)
	require.Equal(t, []cluster.Replica{{ID: 2, Node: "b"}}, s.r.config.Learners)

	req := s.submit("INCR", "n")
	s.stabilize()
	s.requireOutcome(Done, req)
	require.Nil(t, s.r.fastPath, "a learner must receive every entry")

	// The empty learner is sent the entries written on the fast path.
	s.r.Tick()
	s.round()
	probes := s.take(raftpb.MsgApp)
	require.NotEmpty(t, probes)
	s.step(2, &raftpb.Message{
		Type: raftpb.MsgAppResp.Enum(), Term: new(s.r.raftTerm), Index: probes[0].Index,
		Reject: new(true), RejectHint: new(uint64(initialIndex)), LogTerm: new(uint64(initialTerm)),
	})
	entries := s.take(raftpb.MsgApp)[0].GetEntries()
	require.EqualValues(t, initialIndex+1, entries[0].GetIndex())
	require.Len(t, entries, int(s.r.log.LastIndex()-initialIndex))

	// The fast path resumes once the learner is removed.
	require.NoError(t, s.r.ChangeConfig(&cluster.ChangeConfig{ExpectedIndex: s.r.config.Index, Remove: []uint64{2}}))
	s.stabilize()
	req = s.submit("INCR", "n")
	s.sync()
	s.requireOutcome(Done, req)
	require.Equal(t, ":3\r\n", string(req.Call.Out.Buf))
	require.NotNil(t, s.r.fastPath)
}

func TestRejectedChangeKeepsFastPath(t *testing.T) {
	s := newSingleVoterHarness(t)
	late := s.addLearnerRequest(2, "b")
	late.ExpectedIndex++
	require.ErrorIs(t, s.r.ChangeConfig(late), cluster.ErrConflict)
	require.NotNil(t, s.r.fastPath)
}

// TestHigherTermSeesFastPathEntries covers a late vote request from a removed voter that was told to campaign. It must
// be denied because the candidate lacks the last entries.
func TestHigherTermSeesFastPathEntries(t *testing.T) {
	s := newSingleVoterHarness(t)
	last, term := s.r.log.LastIndex(), s.r.raftTerm
	open := s.submit("INCR", "n")
	request := vote(term + 5)
	request.Index, request.LogTerm, request.Context = new(last), new(term), []byte(campaignTransfer)
	s.step(2, request)
	s.sync()
	for _, m := range s.take(raftpb.MsgVoteResp) {
		require.True(t, m.GetReject(), "the candidate lacks an entry")
	}
	s.enterFastPath()
	s.requireOutcome(Done, open)
	require.Equal(t, "$1\r\n1\r\n", s.read(1, "GET", "n"))
	require.Greater(t, s.r.raftTerm, term+5)
}

func TestFastPathCompactsLog(t *testing.T) {
	s := newSingleVoterHarness(t)
	s.r.SetSettings(cluster.Settings{CompactionOperations: 5, CompactionBytes: 1 << 20})
	for range 12 {
		req := s.submit("INCR", "n")
		s.sync()
		s.requireOutcome(Done, req)
		s.r.Tick()
		s.sync()
	}
	require.NotEmpty(t, s.r.log.Snapshot().File, "there is a snapshot")
	require.NotNil(t, s.r.fastPath)
	require.NoError(t, s.r.ChangeConfig(s.addLearnerRequest(2, "b")))
	s.stabilize()
	require.Len(t, s.r.config.Learners, 1)
	s.crash()
	s.stabilize()
	require.Equal(t, "$2\r\n12\r\n", s.read(1, "GET", "n"))
}

func TestFastPathServesReadsWithoutLease(t *testing.T) {
	s := newSingleVoterHarness(t)
	s.r.SetSettings(cluster.Settings{Reads: cluster.ReadsIndex, CompactionOperations: 1 << 20, CompactionBytes: 1 << 30})
	for range 3 {
		req := s.submit("INCR", "n")
		s.sync()
		s.requireOutcome(Done, req)
	}
	req := s.submit("GET", "n")
	require.False(t, s.r.TryRead(req.Call, s.clock.mono))
	s.requireOutcome(Done, req)
	require.Equal(t, "$1\r\n3\r\n", string(req.Call.Out.Buf))
	require.NotNil(t, s.r.fastPath)
}

// proposingHook proposes INCR n once it is armed.
type proposingHook struct {
	BaseHook
	leader *Leader
	armed  bool
}

func (h *proposingHook) Prepare() {
	if h.armed {
		_, err := h.leader.Propose(h.leader.NextBatchTime(), 1, [][]byte{[]byte("INCR"), []byte("n")})
		h.armed = err != nil
	}
}

// The fast path allows one entry in flight, so queued writes must wait for the hook's entry instead of being rejected.
func TestHookProposesOnFastPath(t *testing.T) {
	s := newSingleVoterHarness(t)
	s.r.hooks.All = []Hook{&proposingHook{leader: &Leader{s.r}, armed: true}}
	req := s.submit("INCR", "n")
	s.sync()
	s.requirePending(req)
	s.sync()
	s.requireOutcome(Done, req)
	require.Equal(t, ":2\r\n", string(req.Call.Out.Buf))
	require.NotNil(t, s.r.fastPath)
}

// TestStatusIsCurrentOnFastPath checks that Status does not rely on raft's stale view.
func TestStatusIsCurrentOnFastPath(t *testing.T) {
	s := newSingleVoterHarness(t)
	for range 5 {
		s.submit("INCR", "n")
		s.sync()
	}
	s.r.publish()
	status, last := s.r.Status(), s.r.log.LastIndex()
	require.Equal(t, last, status.AppliedIndex)
	require.Equal(t, last, status.CommitIndex)
	require.Equal(t, last, status.LastIndex)
	require.Equal(t, []cluster.Progress{{ID: 1, Match: last, Active: true}}, status.Progress)
	require.Equal(t, cluster.RoleLeader, status.Role)
}

// TestFastPathPersistsCommitIndex checks the commit index from which a restart resumes.
func TestFastPathPersistsCommitIndex(t *testing.T) {
	s := newSingleVoterHarness(t)
	for range 5 {
		s.submit("INCR", "n")
		s.sync()
	}
	last := s.r.log.LastIndex()
	s.r.Tick()
	s.submit("INCR", "n")
	s.sync()
	s.fs = s.fs.Crash(0, 0)
	require.Equal(t, last, s.openLog().Replicas[0].HardState.Commit)
}
