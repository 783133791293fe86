package replica

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

func vote(term uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgVote.Enum(), Term: new(term), Index: new(uint64(100)), LogTerm: new(term - 1)}
}

// appendMsg returns a MsgApp from the leader of term whose entries follow the entry at index with term prevTerm.
func appendMsg(term, index, prevTerm uint64, payloads ...[]byte) *raftpb.Message {
	m := &raftpb.Message{
		Type: raftpb.MsgApp.Enum(), Term: new(term), Index: new(index), LogTerm: new(prevTerm), Commit: new(index + uint64(len(payloads))),
	}
	for i, p := range payloads {
		m.Entries = append(m.Entries, &raftpb.Entry{Term: new(term), Index: new(index + uint64(i) + 1), Type: raftpb.EntryNormal.Enum(), Data: p})
	}
	return m
}

// encodeBatch returns the payload of an entry with one command.
func encodeBatch(proposer, seq uint64, now int64, args ...string) []byte {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	return batch.AppendCommand(batch.AppendHeader(nil, proposer, seq, now), raw)
}

func TestVoteIsSentAfterSync(t *testing.T) {
	s := newHarness(t)
	s.step(2, vote(5))
	require.Empty(t, s.take(raftpb.MsgVoteResp))
	s.sync()
	require.Len(t, s.take(raftpb.MsgVoteResp), 1)

	// The vote must survive a crash.
	s.crash()
	s.clock.advance(time.Minute)
	s.step(3, vote(5))
	s.sync()
	for _, m := range s.take(raftpb.MsgVoteResp) {
		require.True(t, m.GetReject(), "a second vote in term 5")
	}
}

func TestEntriesAreAcknowledgedAfterSync(t *testing.T) {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "SET", "k", "v")))
	require.Empty(t, s.take(raftpb.MsgAppResp))
	s.sync()
	confirmed := s.take(raftpb.MsgAppResp)
	require.Len(t, confirmed, 1)
	require.EqualValues(t, initialIndex+1, confirmed[0].GetIndex())
	s.crash()
	require.EqualValues(t, initialIndex+1, s.r.log.LastIndex())
}

func TestWriteIsAcknowledgedAfterQuorum(t *testing.T) {
	s := newHarness(t)
	s.lead()
	req := s.submit("SET", "k", "v")
	s.sync()
	s.requirePending(req)
	s.ack(3)
	s.requireOutcome(Done, req)
	require.Equal(t, "+OK\r\n", string(req.Call.Out.Buf))
}

func TestTimedOutProposalHasUnknownOutcome(t *testing.T) {
	s := newHarness(t)
	s.lead()
	proposed := s.submit("SET", "k", "v")
	queued := s.submit("SET", "k", "w") // queued while the first is unsynced
	s.clock.advance(2 * time.Second)
	s.r.Tick()
	s.round()
	s.requireOutcome(Unknown, proposed)
	s.requireOutcome(NotExecuted, queued)
}

func TestSupersededProposalIsNotExecuted(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	req := s.submit("SET", "k", "v")
	s.sync()
	lost := s.r.log.LastIndex()
	s.step(2, appendMsg(term+1, lost-1, term))
	s.sync()
	s.requirePending(req)
	s.step(2, appendMsg(term+1, lost-1, term, nil))
	s.sync()
	s.requireOutcome(NotExecuted, req)
	s.r.abandonMessages()
	require.Zero(t, s.losses)
}

func TestAFormerLeaderPublishesTheMessagesOfItsOwnEntries(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	s.submit("ringkv.run", "eval", "", "", "", "redis.call('SET', 'k', 1) redis.call('PUBLISH', 'c', 'text')", "0")
	s.sync()
	s.step(2, appendMsg(term+1, s.r.log.LastIndex(), term, nil))
	s.sync()
	require.Equal(t, []string{"text"}, s.published)
	s.r.abandonMessages()
	require.Zero(t, s.losses)
}

// A leader's first entry is applied while writes of the same term are pending.
func TestProposalSurvivesEntryOfSameTerm(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	req := s.submit("SET", "k", "v")
	s.sync()
	s.r.failSupersededProposals(term)
	s.requirePending(req)
}

// Batch sequence numbers restart with the process, and an entry from before the restart may still be applied.
func TestEntryFromBeforeRestartDoesNotFinishProposal(t *testing.T) {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm))
	earlier := encodeBatch(1, 1, 1000, "SET", "old", "reply")
	s.lead()
	req := s.submit("APPEND", "k", "v") // also sequence number 1
	s.sync()
	s.r.apply([]*raftpb.Entry{{Term: new(s.r.raftTerm - 1), Index: new(s.r.applied + 1), Type: raftpb.EntryNormal.Enum(), Data: earlier}})
	s.requirePending(req)
}

// The result of a command must not depend on the replica's clock.
func TestReplicasExecuteAtBatchTime(t *testing.T) {
	var hashes []uint64
	for _, ahead := range []time.Duration{0, 48 * time.Hour} {
		s := newHarness(t)
		s.clock.advance(ahead)
		now := int64(5_000_000)
		s.step(2, appendMsg(5, initialIndex, initialTerm,
			encodeBatch(2, 1, now, "SET", "k", "v", "PX", "1000"), encodeBatch(2, 2, now+1001, "APPEND", "k", "w")))
		s.sync()
		require.Equal(t, "$1\r\nw\r\n", s.read(now+1002, "GET", "k"), "k had expired when it was appended to")
		hashes = append(hashes, s.hash())
	}
	require.Equal(t, hashes[0], hashes[1])
}

// Random numbers must come from the batch, not from the replica's history.
func TestReplicasPopSameRandomMembers(t *testing.T) {
	old, fresh := newHarness(t), newHarness(t)
	add := strings.Fields("SADD s a b c d e f g h i j k l m n o p q r s t")
	old.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, add...), encodeBatch(2, 2, 1000, "SPOP", "s", "3")))
	old.sync()
	fresh.receive(old)
	index := old.r.applied
	for _, s := range []*harness{old, fresh} {
		s.step(2, appendMsg(5, index, 5, encodeBatch(2, 3, 1000, "SPOP", "s", "8")))
		s.sync()
		require.Equal(t, ":9\r\n", s.read(1000, "SCARD", "s"))
	}
	require.Equal(t, old.hash(), fresh.hash())
}

// A new leader's clock may be behind the timestamp of an applied batch.
func TestExpiredKeyStaysExpiredUnderSlowClock(t *testing.T) {
	s := newHarness(t)
	later := s.clock.WallMillis() + 60_000
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, later, "SET", "k", "v", "PX", "1000"),
		encodeBatch(2, 2, later+5000, "SET", "other", "v")))
	s.sync()
	s.clock.advance(time.Minute) // let the lease expire
	s.lead()
	s.clock.moveTo(time.Hour)
	req := s.submit("GET", "k")
	s.stepStamped(2, Message{Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(s.r.raftTerm)}, Echo: s.clock.mono})
	require.True(t, s.r.TryRead(req.Call, s.clock.mono))
	require.Equal(t, "$-1\r\n", string(req.Call.Out.Buf))
}

// A replica that starts from a snapshot has not applied the batches whose timestamps made a key expire.
func TestExpiredKeyStaysExpiredAfterSnapshot(t *testing.T) {
	from := newHarness(t)
	later := from.clock.WallMillis() + 60_000
	from.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, later, "SET", "k", "v", "PX", "1000"),
		encodeBatch(2, 2, later+5000, "SET", "other", "v")))
	from.sync()
	received := newHarness(t)
	received.receive(from)
	from.r.Compact()
	from.r.Tick()
	from.sync()
	require.NotEmpty(t, from.r.log.Snapshot().File)
	for name, s := range map[string]*harness{"made": from, "received": received} {
		for range 2 {
			require.GreaterOrEqual(t, s.r.time.now(), later+5000, "%s", name)
			s.crash()
		}
	}
}

// A new leader does not know the timestamps of unapplied batches in its log, and the clock may jump while a batch is in
// flight.
func TestBatchTimesAreMonotonic(t *testing.T) {
	s := newHarness(t)
	later := s.clock.WallMillis() + 60_000
	open := appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, later, "SET", "k", "v"))
	open.Commit = new(uint64(initialIndex))
	s.step(2, open)
	s.sync()
	s.elect()
	s.submit("SET", "k", "w")
	s.ack(2)
	s.ack(2)
	s.clock.advance(2 * time.Minute)
	s.submit("SET", "k", "x")
	s.sync()
	s.clock.advance(-time.Minute)
	s.submit("SET", "k", "y")
	s.sync()

	entries, err := s.r.log.Entries(initialIndex+1, s.r.log.LastIndex()+1, 1<<20)
	require.NoError(t, err)
	require.Len(t, entries, 5, "including the leader's empty entry")
	newest := int64(0)
	for _, e := range entries {
		if len(e.Data) > 0 {
			b, err := batch.Decode(e.Data)
			require.NoError(t, err)
			require.GreaterOrEqual(t, b.Now, newest, "entry %d", e.Index)
			newest = b.Now
		}
	}
}

func TestLeaseCountsFromSendTimeInCurrentTerm(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	s.clock.advance(time.Minute)
	sent := s.clock.mono
	s.clock.advance(200 * time.Millisecond)
	s.stepStamped(2, Message{Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(term - 1)}, Echo: sent})
	require.False(t, s.clock.leaseValid(s.r), "a response to a leader of an earlier term")
	s.stepStamped(2, Message{Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(term)}, Echo: sent})
	require.True(t, s.clock.leaseValid(s.r))
	s.clock.mono = sent + s.r.timing.leaseDuration().Nanoseconds()
	require.False(t, s.clock.leaseValid(s.r), "the lease starts when the heartbeat is sent")
}

func TestLeadershipTransferRevokesLease(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	answer := func() {
		s.stepStamped(2, Message{Raft: &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(term)}, Echo: s.clock.mono})
	}
	answer()
	require.True(t, s.clock.leaseValid(s.r))
	require.NoError(t, s.r.TransferLeader(2))
	s.sync()
	require.Len(t, s.take(raftpb.MsgTimeoutNow), 1)
	require.False(t, s.clock.leaseValid(s.r))
	s.clock.advance(time.Millisecond)
	answer()
	require.False(t, s.clock.leaseValid(s.r), "the message may arrive at any time")
}

// The voter may have granted a lease just before the restart.
func TestRestartedVoterWaitsOutLease(t *testing.T) {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "SET", "k", "v")))
	s.sync()
	s.crash()
	s.step(3, vote(6))
	s.sync()
	require.Empty(t, s.take(raftpb.MsgVoteResp))
	s.clock.advance(s.r.timing.maxLeaseDuration())
	s.step(3, vote(6))
	s.sync()
	require.Len(t, s.take(raftpb.MsgVoteResp), 1)
}

// The log may still have entries that the snapshot covers when the replica restarts from it.
func TestNoEntryIsReappliedAfterSnapshot(t *testing.T) {
	s := newHarness(t)
	s.r.SetSettings(cluster.Settings{CompactionOperations: 5, CompactionBytes: 1 << 20})
	index := uint64(initialIndex)
	for i := range 12 {
		before := uint64(5)
		if i == 0 {
			before = initialTerm
		}
		s.step(2, appendMsg(5, index, before, encodeBatch(2, uint64(i+1), 1000, "INCR", "n")))
		index++
		s.sync()
		s.r.Tick()
		s.sync()
	}
	require.NotEmpty(t, s.r.log.Snapshot().File, "there is a snapshot")
	require.LessOrEqual(t, s.r.log.FirstIndex(), s.r.log.Snapshot().Index, "the log has entries that the snapshot covers")
	for range 2 {
		s.crash()
		s.sync()
		s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(5)), Commit: new(index)})
		s.sync()
		require.Equal(t, fmt.Sprintf("$2\r\n%d\r\n", 12), s.read(1001, "GET", "n"))
	}
}

// An isolated leader whose last entry reached the other voters later receives the result as a snapshot. Reporting
// NotExecuted would make the caller execute the write again.
func TestProposalCoveredBySnapshotHasUnknownOutcome(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	req := s.submit("INCR", "n")
	s.sync()
	write := s.r.log.LastIndex()

	other := newHarness(t)
	other.step(2, appendMsg(term, initialIndex, initialTerm, nil, encodeBatch(1, 1, 1000, "INCR", "n")))
	other.step(2, appendMsg(term+1, write, term, nil))
	other.sync()
	require.Equal(t, "$1\r\n1\r\n", other.read(1001, "GET", "n"))
	require.Equal(t, write+1, other.r.applied)

	h := SnapshotHeader{From: 2, To: 1, RaftTerm: term + 1, Term: term + 1, Index: other.r.applied, Meta: other.r.snapshotMeta()}
	body := other.r.State().Snapshot().Open()
	require.NoError(t, s.r.ReceiveSnapshot("b", h, body))
	require.NoError(t, body.Close())
	s.sync()
	s.sync()
	require.Equal(t, "$1\r\n1\r\n", s.read(1001, "GET", "n"), "the snapshot is there")
	s.requireOutcome(Unknown, req)
	require.Equal(t, 1, s.losses, "the entry's messages were not published")
}

// receive installs a snapshot of another replica's state, as if sent by voter 2.
func (hs *harness) receive(from *harness) {
	hs.t.Helper()
	h := SnapshotHeader{From: 2, To: 1, RaftTerm: 5, Term: 5, Index: from.r.applied, Meta: from.r.snapshotMeta()}
	body := from.r.State().Snapshot().Open()
	require.NoError(hs.t, hs.r.ReceiveSnapshot("b", h, body))
	require.NoError(hs.t, body.Close())
	hs.sync()
	hs.sync()
	require.Equal(hs.t, from.r.applied, hs.r.log.Snapshot().Index)
}

// The leader may resend a snapshot that the replica installed before a restart. The duplicate's file must be deleted,
// not the one that the log references.
func TestDuplicateSnapshotKeepsInstalledFile(t *testing.T) {
	from := newHarness(t)
	from.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "SET", "k", "v")))
	from.sync()
	s := newHarness(t)
	for range 2 {
		s.receive(from)
		require.NoError(t, s.fs.SyncDir("/log/snapshots"), "as the next snapshot would")
		s.clock.advance(time.Second)
		s.crash()
		s.sync()
		require.Equal(t, "$1\r\nv\r\n", s.read(1001, "GET", "k"))
	}
}

// The log has no entries between the local snapshot and the newer one received meanwhile.
func TestReceivedSnapshotSupersedesCompaction(t *testing.T) {
	first := appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "SET", "k", "old"))
	from := newHarness(t)
	from.step(2, first)
	from.step(2, appendMsg(5, initialIndex+1, 5, encodeBatch(2, 2, 1000, "SET", "k", "new")))
	from.sync()
	s := newHarness(t)
	s.step(2, first)
	s.sync()
	s.r.Compact()
	s.r.Tick()
	finished := s.posted
	require.NotEmpty(t, finished, "the file is written")
	s.posted = nil
	s.receive(from)
	s.posted = finished
	s.sync()
	require.Equal(t, from.r.applied, s.r.log.Snapshot().Index)
	s.crash()
	s.sync()
	require.Equal(t, "$3\r\nnew\r\n", s.read(1001, "GET", "k"))
}

// The host keeps requesting compaction until the old log segments are deleted.
func TestCompactIsIgnoredWhileRunning(t *testing.T) {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "INCR", "n")))
	s.sync()
	s.r.Compact()
	s.r.Tick()
	require.Equal(t, 1, s.compactionsEnded, "the file is written but not yet recorded in the log")
	s.r.Compact()
	for range 3 {
		s.sync()
		s.r.Tick()
	}
	require.NotEmpty(t, s.r.log.Snapshot().File)
	require.Equal(t, 1, s.compactionsEnded)
}

func TestFirstSnapshotIsRetriedAfterItFails(t *testing.T) {
	s := newHarness(t)
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "INCR", "n")))
	s.sync()
	s.fs.Fail(crashfs.OpWrite, ".snap", 1, syscall.ENOSPC)
	s.r.Compact()
	s.r.Tick()
	s.sync()
	require.Equal(t, 1, s.compactionsEnded)
	require.False(t, s.r.HasSnapshotFile())
	for range s.r.timing.ElectionTicks + 1 {
		s.r.Tick()
		s.sync()
	}
	require.True(t, s.r.HasSnapshotFile())
}

func TestCompactionWaitsForOtherCompactions(t *testing.T) {
	s := newHarness(t)
	s.r.SetSettings(cluster.Settings{CompactionOperations: 1, CompactionBytes: 1 << 20})
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "INCR", "n")))
	s.step(2, appendMsg(5, initialIndex+1, 5, encodeBatch(2, 2, 1000, "INCR", "n")))
	s.sync()
	s.compacting = 1
	for range 3 {
		s.r.Tick()
		s.sync()
	}
	require.Empty(t, s.r.log.Snapshot().File)
	s.compacting = 0
	s.r.Tick()
	s.sync()
	require.NotEmpty(t, s.r.log.Snapshot().File)
	require.Equal(t, 1, s.compactionsEnded)
}

func TestLargeStateDelaysCompaction(t *testing.T) {
	s := newHarness(t)
	s.r.SetSettings(cluster.Settings{CompactionOperations: 1, CompactionBytes: 1 << 20})
	s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "INCR", "n")))
	s.r.State().Update(func(st *store.Store) { st.Set([]byte("large"), make([]byte, largeState+logShare<<10), 0) })
	s.step(2, appendMsg(5, initialIndex+1, 5, encodeBatch(2, 2, 1000, "INCR", "n")))
	s.sync()
	s.r.Tick()
	s.sync()
	require.Empty(t, s.r.log.Snapshot().File)
	s.r.State().Update(func(st *store.Store) { st.Delete([]byte("large")) })
	s.r.Tick()
	s.sync()
	require.NotEmpty(t, s.r.log.Snapshot().File)
}

// Each snapshot would write them all again.
func TestEntriesThatAStandbyHasStagedDelayCompaction(t *testing.T) {
	for name, end := range map[string]func(*Replica){
		"executed": func(r *Replica) {
			r.State().Update(func(st *store.Store) { st.PutBlock(store.BlockPrefix, nil) })
		},
		"urgent": (*Replica).Compact,
	} {
		s := newHarness(t)
		s.r.SetSettings(cluster.Settings{CompactionOperations: 1, CompactionBytes: 1 << 20})
		s.r.State().Update(func(st *store.Store) { st.PutBlock(store.BlockPrefix, make([]byte, maxStagedInSnapshot+1)) })
		s.step(2, appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "INCR", "n")))
		s.step(2, appendMsg(5, initialIndex+1, 5, encodeBatch(2, 2, 1000, "INCR", "n")))
		s.sync()
		s.r.CompactIfCaughtUp()
		s.r.Tick()
		s.sync()
		require.Empty(t, s.r.log.Snapshot().File, name)
		end(s.r)
		s.r.Tick()
		s.sync()
		require.NotEmpty(t, s.r.log.Snapshot().File, name)
	}
}

func TestLargeWritesDelayCompactionFurther(t *testing.T) {
	s := newHarness(t)
	s.r.SetSettings(cluster.Settings{CompactionOperations: 100, CompactionBytes: 1 << 10})
	const excess = 64 << 10
	s.r.State().Update(func(st *store.Store) { st.Set([]byte("large"), make([]byte, largeState+excess), 0) })
	s.r.compact.operations, s.r.compact.bytes = 99, excess
	require.False(t, s.r.compact.hasLongLog(&s.r.settings, s.r.State()))
	s.r.compact.operations = 100
	require.True(t, s.r.compact.hasLongLog(&s.r.settings, s.r.State()))
	s.r.compact.operations, s.r.compact.bytes = 99, 3*excess
	require.True(t, s.r.compact.hasLongLog(&s.r.settings, s.r.State()))
}

// The leader that removed the replica may crash before the commit is durable. The next election then uses the old
// configuration and needs the removed voter.
func TestRemovedReplicaParticipatesUntilDeleted(t *testing.T) {
	s := newHarnessWithVoters(t, threeVoters().Voters[:2])
	change, err := confChange(&s.r.config, &cluster.ChangeConfig{ExpectedIndex: s.r.config.Index, Remove: []uint64{1}})
	require.NoError(t, err)
	payload, err := proto.Marshal(change)
	require.NoError(t, err)
	removal := appendMsg(5, initialIndex, initialTerm, payload)
	removal.Entries[0].Type = raftpb.EntryConfChangeV2.Enum()
	s.step(2, removal)
	s.sync()
	require.Equal(t, cluster.ReplicaRemoved, s.r.state)
	for range 2 * s.r.timing.ElectionTicks {
		s.clock.advance(s.r.timing.Tick)
		s.r.Tick()
		s.sync()
	}
	require.Empty(t, s.take(raftpb.MsgPreVote), "the replica is not a voter in its own configuration")

	s.step(2, vote(6))
	s.sync()
	votes := s.take(raftpb.MsgVoteResp)
	require.Len(t, votes, 1)
	require.False(t, votes[0].GetReject())
	s.step(2, appendMsg(6, initialIndex+1, 5, nil))
	s.sync()
	require.Len(t, s.take(raftpb.MsgAppResp), 1)
}
