package replica

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// recoveringReplica is a replica with an unverified tail, and its Host. It is replica 1 of three in term 5, and its log
// ends with entry 3 of term 4.
type recoveringReplica struct {
	*Replica
	t    *testing.T
	log  *wal.Log
	sent map[uint64]*raftpb.Message // latest tail query, by recipient
	lost map[cluster.NodeID]bool
}

func newRecoveringReplica(t *testing.T) *recoveringReplica {
	d := &recoveringReplica{t: t, sent: map[uint64]*raftpb.Message{}, lost: map[cluster.NodeID]bool{}}
	logger := slog.New(slog.DiscardHandler)
	var err error
	d.log, _, err = wal.Open(wal.Options{FS: crashfs.New(), Dir: "/log", NodeID: "a", Logger: logger})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.log.Close()) })
	config := threeVoters()
	w, err := Create(0, 1, config.Voters)
	require.NoError(t, err)
	w.HardState = &wal.HardState{Term: 5, Vote: 2, Commit: 1}
	w.Entries = []wal.Entry{{Term: 4, Index: 2}, {Term: 4, Index: 3}}
	done := make(chan struct{})
	w.Done = func() { close(done) }
	d.log.Append(w)
	<-done
	d.Replica, err = New(Options{
		Partitions: 1, ID: 1, Node: "a", Host: d, Clock: &manualClock{}, Log: d.log.Group(0), Logger: logger, Timing: DefaultTiming(),
		Settings: cluster.DefaultSettings(),
	}, &wal.Replica{Replica: 1, Create: w.Create, HardState: *w.HardState, Snapshot: w.Snapshot, First: 2, Last: 3, TailUnverified: true})
	require.NoError(t, err)
	return d
}

// Send implements Host.
func (rr *recoveringReplica) Send(_ cluster.NodeID, _ uint32, m Message) {
	require.NotContains(rr.t, []raftpb.MessageType{raftpb.MsgVote, raftpb.MsgPreVote}, m.Raft.GetType())
	if m.Raft.GetType() == msgTailQuery {
		rr.sent[m.Raft.GetTo()] = m.Raft
	}
}

func (rr *recoveringReplica) Proposed()                  {}
func (rr *recoveringReplica) StartChild(*Child)          {}
func (rr *recoveringReplica) SnapshotStored(*Replica)    {}
func (rr *recoveringReplica) Lost(n cluster.NodeID) bool { return rr.lost[n] }
func (rr *recoveringReplica) NextRequestID() uint64      { return 0 }
func (rr *recoveringReplica) Format() int                { return formats.Latest }

// Disk implements Host.
func (rr *recoveringReplica) Disk(cluster.NodeID) cluster.DiskCondition { return cluster.DiskFine }

// Write implements Host.
func (rr *recoveringReplica) Write(w *wal.Write) { rr.log.Append(w) }

// SendSnapshot implements Host.
func (rr *recoveringReplica) SendSnapshot(cluster.NodeID, SnapshotHeader, io.ReadCloser, func(error)) {
}

// Post implements Host.
func (rr *recoveringReplica) Post(*Replica, func()) {}

// Wake implements Host.
func (rr *recoveringReplica) Wake(*Replica) {}

// Background implements Host.
func (rr *recoveringReplica) Background(func()) {}

// BeginCompaction implements Host.
func (rr *recoveringReplica) BeginCompaction() bool { return false }

// EndCompaction implements Host.
func (rr *recoveringReplica) EndCompaction() {}

// Pace implements Host.
func (rr *recoveringReplica) Pace() (rest func()) { return func() {} }

// Finish implements Host.
func (rr *recoveringReplica) Finish(*Request, Outcome) {}

// Publish implements Host.
func (rr *recoveringReplica) Publish([]command.Message) {}

func (rr *recoveringReplica) LoseMessages() {}

// LeadershipChanged implements Host.
func (rr *recoveringReplica) LeadershipChanged(*Replica) {}

// Changed implements Host.
func (rr *recoveringReplica) Changed(*Replica) {}

// LongPolls implements Host.
func (rr *recoveringReplica) LongPolls() LongPolls { return nil }

// awaitQueries ticks until the replica has sent its tail queries again.
func (rr *recoveringReplica) awaitQueries() {
	clear(rr.sent)
	for range tailQueryTicks + 1 {
		rr.Tick()
	}
}

// respond responds to the latest tail query sent to replica from.
func (rr *recoveringReplica) respond(from, term uint64, end position, change func(*tailResponse)) {
	q := rr.sent[from]
	require.NotNil(rr.t, q, "replica %d was not polled", from)
	nonce := uint64(0)
	for _, b := range q.GetContext() {
		nonce = nonce<<8 | uint64(b)
	}
	a := tailResponse{Nonce: nonce, Config: rr.config}
	if change != nil {
		change(&a)
	}
	context, err := json.Marshal(a)
	require.NoError(rr.t, err)
	rr.Step(cluster.NodeID(fmt.Sprint(from)), Message{Raft: &raftpb.Message{
		Type: msgTailResp.Enum(), From: new(from), To: new(uint64(1)), Term: new(term), LogTerm: new(end.term), Index: new(end.index),
		Context: context,
	}})
}

func asLeader(a *tailResponse) { a.Leading = true }

// votesFor reports whether the replica would consider a candidate whose log ends at end.
func (rr *recoveringReplica) votesFor(end position) bool {
	return !rr.recovery.withholdsVote(&raftpb.Message{Type: raftpb.MsgVote.Enum(), LogTerm: new(end.term), Index: new(end.index)})
}

func TestNoVotesWithoutRecoveryTarget(t *testing.T) {
	d := newRecoveringReplica(t)
	require.False(t, d.votesFor(position{9, 99}))
	for range 100 { // Send fails the test if it campaigns
		d.Tick()
		d.Flush()
	}
	require.True(t, d.TailUnverified())
}

func TestLeaderLogSetsRecoveryTarget(t *testing.T) {
	d := newRecoveringReplica(t)
	d.awaitQueries()
	d.respond(2, 5, position{5, 9}, asLeader)
	require.True(t, d.TailUnverified(), "it has entry 3 only")
	require.False(t, d.votesFor(position{5, 8}))
	require.True(t, d.votesFor(position{5, 9}))
	d.recovery.recordDurable(&wal.Write{Entries: []wal.Entry{{Term: 5, Index: 8}}})
	require.True(t, d.TailUnverified())
	d.recovery.recordDurable(&wal.Write{Entries: []wal.Entry{{Term: 5, Index: 9}}})
	require.False(t, d.TailUnverified())
	require.True(t, d.votesFor(position{1, 1}), "after verification, the Raft library decides on votes")
}

func TestTailRecoveryIgnoresStaleLeader(t *testing.T) {
	d := newRecoveringReplica(t)
	for range 3 {
		d.awaitQueries()
		d.respond(2, 4, position{4, 3}, asLeader) // a stale leader
		if d.sent[3] != nil {
			d.respond(3, 5, position{4, 3}, nil)
		}
	}
	require.True(t, d.TailUnverified())
	require.False(t, d.votesFor(position{9, 99}))
}

func TestLeaderlessTailRecoveryNeedsTwoRounds(t *testing.T) {
	d := newRecoveringReplica(t)
	d.awaitQueries()
	d.respond(2, 5, position{4, 3}, nil)
	d.respond(3, 5, position{4, 2}, nil)
	require.True(t, d.TailUnverified(), "replica 3 may have acknowledged more entries since its first response")
	d.awaitQueries()
	d.respond(3, 5, position{4, 4}, nil)
	require.False(t, d.votesFor(position{9, 99}), "one response is not enough")
	d.respond(2, 5, position{4, 3}, nil)
	require.True(t, d.TailUnverified())
	require.False(t, d.votesFor(position{4, 3}))
	require.True(t, d.votesFor(position{4, 4}))
}

func TestTailRecoveryIgnoresStaleNonce(t *testing.T) {
	d := newRecoveringReplica(t)
	d.awaitQueries()
	late := d.sent[3]
	d.respond(2, 5, position{4, 3}, nil)
	d.respond(3, 5, position{4, 3}, nil)
	d.awaitQueries()
	d.respond(2, 5, position{4, 3}, nil)
	d.sent[3] = late
	d.respond(3, 5, position{4, 3}, nil)
	require.True(t, d.TailUnverified())
}

func TestTailRecoverySkipsLostReplicas(t *testing.T) {
	t.Run("lost", func(t *testing.T) {
		d := newRecoveringReplica(t)
		d.lost["c"] = true
		for range 2 {
			d.awaitQueries()
			d.respond(2, 5, position{4, 3}, nil)
		}
		require.False(t, d.TailUnverified())
	})
	t.Run("refused", func(t *testing.T) {
		d := newRecoveringReplica(t)
		for range 2 {
			d.awaitQueries()
			d.respond(2, 5, position{4, 3}, nil)
			d.respond(3, 0, position{}, func(a *tailResponse) { a.Refused, a.Config = true, cluster.Config{} })
		}
		require.False(t, d.TailUnverified())
	})
	t.Run("only away", func(t *testing.T) {
		d := newRecoveringReplica(t)
		for range 9 {
			d.awaitQueries()
			if d.sent[2] != nil {
				d.respond(2, 5, position{4, 3}, nil)
			}
		}
		require.True(t, d.TailUnverified())
	})
}

func TestTailRecoveryUsesNewestConfig(t *testing.T) {
	d := newRecoveringReplica(t)
	newer := func(a *tailResponse) {
		a.Config = cluster.Config{Index: 7, Voters: []cluster.Replica{{ID: 1, Node: "a"}, {ID: 2, Node: "b"}, {ID: 4, Node: "d"}}}
	}
	for range 2 {
		d.awaitQueries()
		d.respond(2, 5, position{4, 3}, newer)
		d.awaitQueries()
		require.Nil(t, d.sent[3], "replica 3 is no longer a member")
		require.True(t, d.TailUnverified())
		d.respond(4, 5, position{4, 3}, newer)
	}
	require.False(t, d.TailUnverified())
}

// AwaitFor implements replica.Host.
func (rr *recoveringReplica) AwaitFor(job func(), _ time.Duration) bool {
	job()
	return true
}
