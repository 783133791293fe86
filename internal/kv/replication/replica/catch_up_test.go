package replica

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// behindLeader returns a follower without spare memory, whose background work waits, and a leader that is one entry ahead.
func behindLeader(t *testing.T) (s *harness, host *slowHost, leader *harness) {
	s, leader = newHarness(t), newHarness(t)
	first := encodeBatch(2, 1, 1000, "SET", "k", "old")
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, first))
	s.sync()
	leader.step(2, appendMsg(5, initialIndex, initialTerm, nil, first, encodeBatch(2, 2, 1000, "SET", "k", "new")))
	leader.sync()
	host = &slowHost{harness: s}
	s.r.host = host
	setGate(s.r, &tightGate{})
	return s, host, leader
}

func (hs *harness) isCatchingUp() bool {
	hs.r.publish()
	status := hs.r.Status()
	return status.IsCatchingUp()
}

func TestReplicaIsCatchingUpUntilItsSnapshotIsLoaded(t *testing.T) {
	s, host, leader := behindLeader(t)
	require.False(t, s.isCatchingUp())
	s.receive(leader)
	require.True(t, s.isCatchingUp())
	host.tasks[0]()
	s.sync()
	require.False(t, s.isCatchingUp())
}

func TestSnapshotIsNotLoadedBesideAPinnedState(t *testing.T) {
	s, host, leader := behindLeader(t)
	var old weak.Pointer[store.Store]
	s.r.State().View(func(st *store.Store) { old = weak.Make(st) })
	s.r.Compact()
	s.r.Tick()
	s.receive(leader)
	s.r.Tick()
	require.Len(t, host.tasks, 1, "only the compaction")

	host.tasks[0]()
	host.tasks[0] = nil
	files, err := s.fs.List("/log/snapshots")
	require.NoError(t, err)
	require.Equal(t, []string{s.r.log.Snapshot().File}, files, "the compaction is abandoned")
	s.sync()
	s.r.Tick()
	require.Len(t, host.tasks, 2)
	runtime.GC()
	require.Nil(t, old.Value())
	host.tasks[1]()
	s.sync()
	require.Equal(t, "$3\r\nnew\r\n", s.read(1001, "GET", "k"))
}

func TestOnlyTheBacklogAfterAStartIsReported(t *testing.T) {
	s, gate := newHarness(t), &tightGate{}
	setGate(s.r, gate)
	fallBehind := func() {
		gate.pinned = true
		term, _ := s.r.log.Term(s.r.log.LastIndex())
		s.step(2, appendMsg(5, s.r.log.LastIndex(), term, make([][]byte, 2*caughtUpEntries)...))
		s.sync()
	}
	wait := func() {
		for range 2 * catchUpElections * s.r.timing.ElectionTicks {
			s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(5))})
			s.r.Tick()
		}
	}
	fallBehind()
	wait()
	require.True(t, s.isCatchingUp())
	require.EqualValues(t, 2*caughtUpEntries, s.r.Status().Unapplied)

	gate.pinned = false
	wait()
	require.False(t, s.isCatchingUp())
	fallBehind()
	require.False(t, s.isCatchingUp())
}

func TestLeaderDoesNotWaitForEntriesThatWereLostWithAMajority(t *testing.T) {
	s := newHarness(t)
	ahead := appendMsg(5, initialIndex, initialTerm, nil)
	ahead.Commit = new(uint64(10 * caughtUpEntries))
	s.step(2, ahead)
	s.sync()
	require.True(t, s.isCatchingUp())
	s.lead()
	require.False(t, s.isCatchingUp())
}
