package replica

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// tightGate admits all writes on a node that has no memory to spare.
type tightGate struct{ pinned, logFull bool }

func (*tightGate) Admit(_ *Replica, writes []*Request) Admission { return Admission{Admitted: writes} }
func (g *tightGate) MayApply(*Replica) bool                      { return !g.pinned }
func (g *tightGate) SnapshotFailed(uint32, int64, error)         {}
func (g *tightGate) ReleaseLog(int64)                            {}
func (g *tightGate) ReserveLog(int64) bool                       { return !g.logFull }
func (*tightGate) Fits(int64) bool                               { return false }
func (*tightGate) Account(capacity.Replica, capacity.Garbage) capacity.Pressure {
	return capacity.Pressure{}
}

func TestFollowerAcknowledgesWhileApplyIsPostponed(t *testing.T) {
	s, gate := newHarness(t), &tightGate{pinned: true}
	setGate(s.r, gate)
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, encodeBatch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	s.step(2, appendMsg(5, initialIndex+2, 5, encodeBatch(2, 2, 1000, "APPEND", "k", "b")))
	s.sync()
	confirmed := s.take(raftpb.MsgAppResp)
	require.EqualValues(t, initialIndex+3, confirmed[len(confirmed)-1].GetIndex())
	require.Equal(t, "$-1\r\n", s.read(1000, "GET", "k"))
	gate.pinned = false
	s.round()
	require.Equal(t, "$2\r\nab\r\n", s.read(1000, "GET", "k"))
}

func TestLaggingFollowerCatchesUpBeforeItsSnapshot(t *testing.T) {
	s, gate := newHarness(t), &tightGate{}
	setGate(s.r, gate)
	compact := func() {
		s.r.CompactIfCaughtUp()
		s.r.Tick()
		s.sync()
	}
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, encodeBatch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	gate.pinned = true
	s.step(2, appendMsg(5, initialIndex+2, 5, encodeBatch(2, 2, 1000, "APPEND", "k", "b")))
	s.sync()
	compact()
	require.Zero(t, s.compactionsEnded)
	gate.pinned = false
	s.round()
	compact()
	require.EqualValues(t, initialIndex+3, s.r.log.Snapshot().Index)
}

func TestFollowerDropsEntriesWhenLogIsFull(t *testing.T) {
	s, gate := newHarness(t), &tightGate{logFull: true}
	setGate(s.r, gate)
	before := s.r.log.LastIndex()
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, encodeBatch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	require.Empty(t, s.take(raftpb.MsgAppResp))
	require.Equal(t, before, s.r.log.LastIndex())
	gate.logFull = false
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, encodeBatch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	require.Equal(t, "$1\r\na\r\n", s.read(1000, "GET", "k"))
}

func TestDeletedCollectionIsFreedBeforeTheReply(t *testing.T) {
	s := newSingleVoterHarness(t)
	setGate(s.r, &tightGate{})
	s.submit(append([]string{"RPUSH", "list"}, slices.Repeat([]string{strings.Repeat("v", 4<<10)}, 500)...)...)
	s.sync()
	require.Greater(t, s.r.limits.live, int64(2e6))
	req := s.submit("DEL", "list")
	s.sync()
	s.requireOutcome(Done, req)
	require.Less(t, s.r.limits.live, int64(2e5))
}

// slowHost runs background work only when the test says so.
type slowHost struct {
	*harness
	tasks []func()
}

func (h *slowHost) Background(fn func()) { h.tasks = append(h.tasks, fn) }

func TestLowMemorySnapshotDropsOldStateFirst(t *testing.T) {
	s, host, leader := behindLeader(t)
	s.receive(leader)
	require.Zero(t, s.r.State().Len(), "the old state is gone before the new one is loaded")

	index := s.r.applied
	s.step(2, appendMsg(5, index, 5, encodeBatch(2, 3, 1000, "APPEND", "k", "er")))
	s.r.Compact()
	for range 3 * s.r.timing.ElectionTicks {
		s.r.Tick()
		s.sync()
	}
	require.Empty(t, s.take(raftpb.MsgPreVote))
	require.Equal(t, index, s.r.applied)
	get := &Request{Call: command.NewCall(catalog.Commands.Lookup([]byte("GET")), [][]byte{[]byte("GET"), []byte("k")}, 2)}
	require.False(t, s.r.ReadAny(get))
	require.Len(t, host.tasks, 1, "no snapshot is written of the placeholder")

	host.tasks[0]()
	s.sync()
	require.True(t, s.r.ReadAny(get))
	require.Equal(t, "$5\r\nnewer\r\n", string(get.Call.Out.Buf))
}

// A parent retains its log until its child has stored a snapshot, and a frozen child may never write one itself.
func TestInstalledSnapshotIsReportedAsStored(t *testing.T) {
	s, leader := newHarness(t), newHarness(t)
	leader.step(2, appendMsg(5, initialIndex, initialTerm, nil, encodeBatch(2, 1, 1000, "SET", "k", "v")))
	leader.sync()
	s.receive(leader)
	require.Equal(t, 1, s.r.State().Len())
	require.Equal(t, 1, s.snapshotsStored)
}

func TestCatchUpStaysWithinTheSendWindow(t *testing.T) {
	const entryBytes, window = 256 << 10, 2 << 20
	s := newHarness(t)
	s.sendWindow = window
	s.crash()
	term := s.lead()
	from := s.r.log.LastIndex()
	for range 3 * window / entryBytes {
		s.submit("SET", "k", strings.Repeat("v", entryBytes))
		s.sync()
		s.ack(2)
	}
	s.take(raftpb.MsgApp)
	s.step(3, &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), Term: &term, Index: &from})
	sent := 0
	for _, m := range s.take(raftpb.MsgApp) {
		for _, e := range m.GetEntries() {
			sent += len(e.GetData())
		}
	}
	require.GreaterOrEqual(t, sent, window)
	require.LessOrEqual(t, sent, window+maxMessageBytes)
}

func setGate(r *Replica, g Gate) { r.limits.gate, r.receiver.gate = g, g }
