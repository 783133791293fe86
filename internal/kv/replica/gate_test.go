package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// tightGate admits all writes on a node that has no memory to spare.
type tightGate struct{ pinned, logFull bool }

func (*tightGate) Admit(_ *Replica, writes []*Request) Admission { return Admission{Admitted: writes} }
func (g *tightGate) MayApply(*Replica) bool                      { return !g.pinned }
func (g *tightGate) ReleaseLog(int64)                            {}
func (g *tightGate) ReserveLog(int64) bool                       { return !g.logFull }
func (*tightGate) Fits(int64) bool                               { return false }
func (*tightGate) Account(capacity.Replica, capacity.Garbage) capacity.Pressure {
	return capacity.Pressure{}
}

func TestFollowerAcknowledgesWhileApplyIsPostponed(t *testing.T) {
	s, gate := newHarness(t), &tightGate{pinned: true}
	s.r.limits.gate = gate
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, batch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	s.step(2, appendMsg(5, initialIndex+2, 5, batch(2, 2, 1000, "APPEND", "k", "b")))
	s.sync()
	confirmed := s.take(raftpb.MsgAppResp)
	require.EqualValues(t, initialIndex+3, confirmed[len(confirmed)-1].GetIndex())
	require.Equal(t, "$-1\r\n", s.read(1000, "GET", "k"))
	gate.pinned = false
	s.round()
	require.Equal(t, "$2\r\nab\r\n", s.read(1000, "GET", "k"))
}

func TestFollowerDropsEntriesWhenLogIsFull(t *testing.T) {
	s, gate := newHarness(t), &tightGate{logFull: true}
	s.r.limits.gate = gate
	before := s.r.log.LastIndex()
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, batch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	require.Empty(t, s.take(raftpb.MsgAppResp))
	require.Equal(t, before, s.r.log.LastIndex())
	gate.logFull = false
	s.step(2, appendMsg(5, initialIndex, initialTerm, nil, batch(2, 1, 1000, "SET", "k", "a")))
	s.sync()
	require.Equal(t, "$1\r\na\r\n", s.read(1000, "GET", "k"))
}

// slowHost runs background work only when the test says so.
type slowHost struct {
	*harness
	tasks []func()
}

func (h *slowHost) Background(fn func()) { h.tasks = append(h.tasks, fn) }

func TestLowMemorySnapshotDropsOldStateFirst(t *testing.T) {
	s, leader := newHarness(t), newHarness(t)
	old := appendMsg(5, initialIndex, initialTerm, nil, batch(2, 1, 1000, "SET", "k", "old"))
	s.step(2, old)
	s.sync()
	leader.step(2, appendMsg(5, initialIndex, initialTerm, nil, batch(2, 1, 1000, "SET", "k", "old"), batch(2, 2, 1000, "SET", "k", "new")))
	leader.sync()
	host := &slowHost{harness: s}
	s.r.host, s.r.limits.gate = host, &tightGate{}
	s.receive(leader)
	require.Zero(t, s.r.Store().Len(), "the old state is gone before the new one is loaded")

	index := s.r.applied
	s.step(2, appendMsg(5, index, 5, batch(2, 3, 1000, "APPEND", "k", "er")))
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
