// Package replicatest runs one replica with its hooks, for the tests of those hooks. The test controls the clock, when
// the log syncs, and what the other voters acknowledge.
package replicatest

import (
	"io"
	"log/slog"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Clock is a replica.Clock that moves only when the test advances it.
type Clock struct{ now time.Duration }

// Monotonic implements replica.Clock.
func (c *Clock) Monotonic() int64 { return c.now.Nanoseconds() }

// WallMillis implements replica.Clock.
func (c *Clock) WallMillis() int64 { return c.now.Milliseconds() }

// Advance moves the clock forward.
func (c *Clock) Advance(d time.Duration) { c.now += d }

// Harness runs voter 1 of a group.
type Harness struct {
	Replica *replica.Replica
	Leader  *replica.Leader
	Clock   *Clock
	// Finished holds the latest outcome of each request.
	Finished map[*replica.Request]replica.Outcome

	t          *testing.T
	log        *wal.Log
	work       func() time.Duration // runs the log's pending I/O
	posted     []func()
	preVoteFor uint64 // the term of the replica's last pre-vote request
}

var threeVoters = []cluster.Replica{{ID: 1, Node: "a"}, {ID: 2, Node: "b"}, {ID: 3, Node: "c"}}

// New starts the leader of a group of three. Its entries commit when the test calls Ack.
func New(t *testing.T, hooks func(*replica.Leader) replica.Hooks) *Harness {
	h := start(t, hooks, threeVoters)
	h.Lead()
	return h
}

// NewSingleVoter starts the only voter of a group and writes the key "first". Its entries commit when the test calls Sync.
func NewSingleVoter(t *testing.T, hooks func(*replica.Leader) replica.Hooks) *Harness {
	h := start(t, hooks, threeVoters[:1])
	for range 3 * replica.DefaultTiming().ElectionTicks {
		h.Replica.Tick()
		h.Sync()
	}
	req := h.Submit("SET", "first", "v")
	h.Sync()
	h.RequireOutcome(replica.Done, req)
	return h
}

func start(t *testing.T, hooks func(*replica.Leader) replica.Hooks, voters []cluster.Replica) *Harness {
	h := &Harness{t: t, Clock: &Clock{now: time.Hour}, Finished: map[*replica.Request]replica.Outcome{}}
	fs, logger := crashfs.New(), slog.New(slog.DiscardHandler)
	var err error
	h.log, _, err = wal.Open(wal.Options{
		FS: fs, Dir: "/log", NodeID: "a", SegmentBytes: 1 << 20, Logger: logger,
		Clock: func() time.Time { return time.Unix(0, h.Clock.Monotonic()) }, Manual: func(work func() time.Duration) { h.work = work },
	})
	require.NoError(t, err)
	w, err := replica.Create(0, 1, voters)
	require.NoError(t, err)
	h.log.Append(w)
	h.work()
	h.Replica, err = replica.New(replica.Options{
		Partitions: 1, ID: 1, Node: "a", Host: host{h}, Clock: h.Clock, Log: h.log.Group(0), FS: fs, SnapshotDir: "/log/snapshots",
		Spools: spool.In(fs, "/log/snapshots"),
		Logger: logger, Timing: replica.DefaultTiming(), Settings: cluster.DefaultSettings(), Commands: catalog.Commands,
		Hooks: func(l *replica.Leader) replica.Hooks {
			h.Leader = l
			return hooks(l)
		},
	}, &wal.Replica{Replica: 1, Create: w.Create, HardState: *w.HardState, Snapshot: w.Snapshot})
	require.NoError(t, err)
	return h
}

// Round runs the replica until it is idle or waiting for the log.
func (h *Harness) Round() {
	for h.Replica.Flush(); len(h.posted) > 0; h.Replica.Flush() {
		posted := h.posted
		h.posted = nil
		for _, fn := range posted {
			fn()
		}
	}
	require.Empty(h.t, h.Replica.Status().Reason, "the replica is quarantined")
}

// Sync syncs the log and runs the completions.
func (h *Harness) Sync() {
	h.Round()
	h.work()
	h.Round()
}

// Ack syncs the log, and has voter 2 acknowledge all of it.
func (h *Harness) Ack() {
	h.Sync()
	h.step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), Term: new(h.Leader.Term()), Index: new(h.LastIndex())})
}

// Depose makes voter 2 the leader of the next term.
func (h *Harness) Depose() {
	h.step(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(h.Leader.Term() + 1)})
}

// Lead makes the replica the leader of a new term, with its first entry applied.
func (h *Harness) Lead() {
	term := h.Leader.Term() + 1
	for range 2 * replica.DefaultTiming().ElectionTicks {
		if h.preVoteFor != term {
			h.Replica.Tick()
			h.Sync()
		}
	}
	h.step(&raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), Term: new(term)})
	h.step(&raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: new(term)})
	h.Ack()
	require.True(h.t, h.Leader.IsServing())
}

// step delivers a message from voter 2.
func (h *Harness) step(m *raftpb.Message) {
	m.From, m.To = new(uint64(2)), new(uint64(1))
	h.Replica.Step("b", replica.Message{Raft: m})
	h.Sync()
}

// Request returns a request for a command, with a deadline of one second.
func (h *Harness) Request(args ...string) *replica.Request {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	spec := catalog.Commands.Executable(raw)
	require.NotNil(h.t, spec)
	return &replica.Request{Call: command.NewCall(spec, raw, 2), Deadline: h.Clock.Monotonic() + time.Second.Nanoseconds()}
}

// Submit queues a command and runs a round.
func (h *Harness) Submit(args ...string) *replica.Request { return h.SubmitRequest(h.Request(args...)) }

// SubmitRequest queues a request and runs a round.
func (h *Harness) SubmitRequest(req *replica.Request) *replica.Request {
	h.Replica.Submit(req)
	h.Round()
	return req
}

// SubmitWait queues a blocking command, without a timeout unless w has one, and runs a round.
func (h *Harness) SubmitWait(w *replica.Wait, line string) *replica.Request {
	if w.Until == 0 {
		w.Until = math.MaxInt64
	}
	req := h.Request(strings.Fields(line)...)
	req.Deadline, req.Wait = math.MaxInt64, w
	return h.SubmitRequest(req)
}

// LastIndex returns the index of the last log entry.
func (h *Harness) LastIndex() uint64 { return h.log.Group(0).LastIndex() }

// LastEntry returns the payload of the last log entry.
func (h *Harness) LastEntry() []byte {
	entries, err := h.log.Group(0).Entries(h.LastIndex(), h.LastIndex()+1, math.MaxInt32)
	require.NoError(h.t, err)
	return entries[0].Data
}

// RequireOutcome fails unless the request finished with the given outcome.
func (h *Harness) RequireOutcome(want replica.Outcome, req *replica.Request) {
	h.t.Helper()
	got, done := h.Finished[req]
	require.True(h.t, done, "%q is not finished", req.Call.Args)
	require.Equal(h.t, want, got, "%q", req.Call.Args)
}

// RequirePending fails if the request has any outcome.
func (h *Harness) RequirePending(req *replica.Request) {
	h.t.Helper()
	require.NotContains(h.t, h.Finished, req, "%q is finished", req.Call.Args)
}

// host is the replica.Host of a Harness.
type host struct{ *Harness }

func (h host) Send(_ cluster.NodeID, _ uint32, m replica.Message) {
	if m.Raft.GetType() == raftpb.MsgPreVote {
		h.preVoteFor = m.Raft.GetTerm()
	}
}

func (host) SendSnapshot(_ cluster.NodeID, _ replica.SnapshotHeader, body io.ReadCloser, done func(error)) {
	body.Close()
	done(io.ErrClosedPipe)
}

func (h host) Write(w *wal.Write)                             { h.log.Append(w) }
func (h host) Post(_ *replica.Replica, fn func())             { h.posted = append(h.posted, fn) }
func (h host) Finish(req *replica.Request, o replica.Outcome) { h.Finished[req] = o }
func (host) Background(fn func())                             { fn() }
func (host) BeginCompaction() bool                            { return true }
func (host) EndCompaction()                                   {}
func (host) Pace() (rest func())                              { return func() {} }
func (host) NextRequestID() uint64                            { return 0 }
func (host) Wake(*replica.Replica)                            {}
func (host) LoseMessages()                                    {}
func (host) Publish([]command.Message)                        {}
func (host) LeadershipChanged(*replica.Replica)               {}
func (host) LongPolls() replica.LongPolls                     { return nil }
func (host) Changed(*replica.Replica)                         {}
func (host) StartChild(*replica.Child)                        {}
func (host) Proposed()                                        {}
func (host) SnapshotStored(*replica.Replica)                  {}
func (host) Lost(cluster.NodeID) bool                         { return false }
func (host) Disk(cluster.NodeID) cluster.DiskCondition        { return cluster.DiskFine }
func (host) Format() int                                      { return formats.Latest }

// AwaitFor implements replica.Host.
func (host) AwaitFor(job func(), _ time.Duration) bool {
	job()
	return true
}
