package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// unsupportedEntries returns payloads that a newer version might write: an unknown command and an unknown batch format.
func unsupportedEntries() map[string][]byte {
	form := encodeBatch(2, 9, 1000, "SET", "k", "later")
	batch.SetFormat(form, formats.Latest+1)
	return map[string][]byte{"a new command": encodeBatch(2, 9, 1000, "FROBNICATE", "k", "later"), "a new format": form}
}

// TestUnsupportedEntryStallsReplica checks that the replica stops before the entry, is not quarantined, and keeps
// appending and voting.
func TestUnsupportedEntryStallsReplica(t *testing.T) {
	for name, later := range unsupportedEntries() {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t)
			s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 8, 1000, "SET", "k", "known"), later,
				encodeBatch(2, 10, 1000, "SET", "k", "behind it")))
			s.sync()
			requireOutdated := func() {
				t.Helper()
				status := s.r.Status()
				require.Equal(t, cluster.ReplicaRunning, status.State)
				require.Contains(t, status.Unsupported, "apply entry 3: ")
				require.EqualValues(t, initialIndex+1, status.AppliedIndex)
				require.Equal(t, "$5\r\nknown\r\n", s.read(1000, "GET", "k"))
				get := command.NewCall(catalog.Commands.Lookup([]byte("GET")), [][]byte{[]byte("GET"), []byte("k")}, 2)
				require.False(t, s.r.ReadAny(&Request{Call: get}), "its state is too stale to serve")
			}
			requireOutdated()

			confirmed := s.take(raftpb.MsgAppResp)
			require.EqualValues(t, initialIndex+3, confirmed[len(confirmed)-1].GetIndex())
			s.step(2, appendMsg(5, initialIndex+3, 5, encodeBatch(2, 11, 1000, "SET", "k", "more")))
			s.sync()
			confirmed = s.take(raftpb.MsgAppResp)
			require.EqualValues(t, initialIndex+4, confirmed[len(confirmed)-1].GetIndex(), "it keeps the log")

			s.step(3, &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), Term: new(uint64(5))})
			for range 200 {
				s.clock.advance(DefaultTiming().Tick)
				s.r.Tick()
				s.sync()
			}
			require.Empty(t, append(s.take(raftpb.MsgPreVote), s.take(raftpb.MsgVote)...), "it cannot serve")
			s.step(3, vote(9))
			s.sync()
			require.False(t, s.take(raftpb.MsgVoteResp)[0].GetReject())
			requireOutdated()

			s.crash()
			s.sync()
			requireOutdated()
		})
	}
}

// TestLeaderStepsDownOnUnsupportedEntry covers an entry left by a newer leader, which another voter may be able to
// apply.
func TestLeaderStepsDownOnUnsupportedEntry(t *testing.T) {
	s := newHarness(t)
	uncommitted := appendMsg(5, initialIndex, initialTerm, unsupportedEntries()["a new command"])
	uncommitted.Commit = new(uint64(initialIndex))
	s.step(2, uncommitted)
	s.sync()
	s.clock.advance(time.Minute)
	require.NoError(t, s.r.rn.Campaign())
	s.sync()
	term := s.r.rn.BasicStatus().GetTerm()
	s.step(2, &raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), Term: new(term + 1)})
	s.sync()
	term = s.r.rn.BasicStatus().GetTerm()
	s.step(2, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: new(term)})
	s.sync()
	require.True(t, s.r.leading)
	waiting := s.submit("SET", "k", "v")
	s.ack(2)
	require.NotEmpty(t, s.r.Status().Unsupported)
	require.Equal(t, cluster.RoleFollower, s.r.Status().Role)
	require.Zero(t, s.r.Leader())
	require.Equal(t, term+1, s.r.rn.BasicStatus().GetTerm())
	_, leading := s.r.Leadership()
	require.False(t, leading)
	s.clock.advance(2 * time.Second)
	s.r.Tick()
	s.round()
	require.Contains(t, s.finished, waiting)
	s.ticks(s.r.timing.ElectionTicks) // let voter 2's lease expire
	s.step(3, vote(term+5))
	s.sync()
	require.False(t, s.take(raftpb.MsgVoteResp)[0].GetReject())
}

// TestSnapshotSkipsUnsupportedEntry checks that the replica resumes applying after the snapshot.
func TestSnapshotSkipsUnsupportedEntry(t *testing.T) {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm, unsupportedEntries()["a new command"]))
	s.sync()
	require.NotEmpty(t, s.r.Status().Unsupported)

	st := store.New(0)
	st.Set([]byte("k"), []byte("from the snapshot"), 0)
	body := state.NewStore(st).Snapshot().Open()
	header := SnapshotHeader{From: 2, To: 1, RaftTerm: 5, Term: 5, Index: 40, Meta: SnapshotMeta{Config: threeVoters()}}
	require.NoError(t, s.r.ReceiveSnapshot("b", header, body))
	require.NoError(t, body.Close())
	s.sync()
	require.Empty(t, s.r.Status().Unsupported)
	s.step(2, appendMsg(5, 40, 5, encodeBatch(2, 12, 1000, "APPEND", "k", "!")))
	s.sync()
	require.EqualValues(t, 41, s.r.applied)
	require.Equal(t, "$18\r\nfrom the snapshot!\r\n", s.read(1000, "GET", "k"))
}
