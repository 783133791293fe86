package replica

import (
	"cmp"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// harness runs a single replica and acts as its Host. The test controls when the log syncs and what voters 2 and 3
// send.
type harness struct {
	t     *testing.T
	r     *Replica
	fs    *crashfs.FS
	log   *wal.Log
	work  func() time.Duration // runs the log's pending I/O
	clock *manualClock

	sent     []*raftpb.Message // since the last take
	deferred []uint64          // recipients of deferrable entries
	posted   []func()
	finished map[*Request]Outcome

	compacting, compactionsEnded int // other replicas' running compactions; calls of EndCompaction
	snapshotsStored              int

	published []string // the texts of messages
	losses    int      // calls of LoseMessages

	disks map[cluster.NodeID]cluster.DiskCondition

	allowQuarantine bool // quarantine does not fail the test
	format          int  // of the cluster map; 0 means formats.Latest

	// For the next start.
	replayOrder *ReplayOrder
	sendWindow  uint64
	syncPolicy  wal.Sync
}

// newHarness starts voter 1 of three on an empty log.
func newHarness(t *testing.T) *harness { return newHarnessWithVoters(t, threeVoters().Voters) }

// newHarnessWithVoters starts voter 1 of the given voters on an empty log.
func newHarnessWithVoters(t *testing.T, voters []cluster.Replica) *harness {
	s := &harness{t: t, fs: crashfs.New(), clock: &manualClock{}, finished: map[*Request]Outcome{}}
	s.clock.moveTo(time.Hour)
	s.openLog()
	w, err := Create(0, 1, voters)
	require.NoError(t, err)
	s.log.Append(w)
	s.work()
	s.start(&wal.Replica{Replica: 1, Create: w.Create, HardState: *w.HardState, Snapshot: w.Snapshot})
	return s
}

func (hs *harness) openLog() *wal.Recovery {
	l, found, err := wal.Open(wal.Options{
		FS: hs.fs, Dir: "/log", NodeID: "a", SegmentBytes: 1 << 20, Sync: hs.syncPolicy, Logger: slog.New(slog.DiscardHandler),
		Clock: func() time.Time { return time.Unix(0, hs.clock.mono) }, Manual: func(work func() time.Duration) { hs.work = work },
	})
	require.NoError(hs.t, err)
	hs.log = l
	return found
}

func (hs *harness) start(found *wal.Replica) {
	var err error
	hs.r, err = New(Options{
		Partitions: 1, ID: 1, Node: "a", Host: hs, Clock: hs.clock, Log: hs.log.Group(0), FS: hs.fs, SnapshotDir: "/log/snapshots",
		Logger: slog.New(slog.DiscardHandler), Timing: DefaultTiming(), Settings: cluster.DefaultSettings(), Commands: catalog.Commands,
		ReplayOrder: hs.replayOrder, SendWindow: hs.sendWindow, Spools: spool.In(hs.fs, "/log/snapshots"),
	}, found)
	require.NoError(hs.t, err)
}

// crash simulates a power loss and restarts the replica from stable storage.
func (hs *harness) crash() {
	hs.fs = hs.fs.Crash(0, 0)
	hs.sent, hs.posted = nil, nil
	hs.start(hs.openLog().Replicas[0])
}

// round runs the replica until it is idle or waiting for the log.
func (hs *harness) round() {
	for {
		hs.r.Flush()
		if hs.r.state == cluster.ReplicaQuarantined && !hs.allowQuarantine {
			require.Fail(hs.t, "refused", hs.r.reason)
		}
		if len(hs.posted) == 0 {
			return
		}
		posted := hs.posted
		hs.posted = nil
		for _, fn := range posted {
			fn()
		}
	}
}

// sync syncs the log and runs the completions.
func (hs *harness) sync() {
	hs.round()
	hs.work()
	hs.round()
}

// step delivers a message from a voter and runs a round.
func (hs *harness) step(from uint64, m *raftpb.Message) {
	hs.stepStamped(from, Message{Raft: m})
}

func (hs *harness) stepStamped(from uint64, m Message) {
	m.Raft.From, m.Raft.To = new(from), new(uint64(1))
	hs.r.Step(cluster.NodeID(rune('a'+from-1)), m)
	hs.round()
}

// take clears the sent messages and returns the ones that have the given type.
func (hs *harness) take(typ raftpb.MessageType) []*raftpb.Message {
	var out []*raftpb.Message
	for _, m := range hs.sent {
		if m.GetType() == typ {
			out = append(out, m)
		}
	}
	hs.sent = nil
	return out
}

// lead makes the replica leader, with its first entry committed.
func (hs *harness) lead() (term uint64) {
	term = hs.elect()
	hs.ack(2)
	require.True(hs.t, hs.r.leading && hs.r.appliedTerm == term, "become leader and apply an entry of the new term")
	return term
}

// elect makes the replica leader.
func (hs *harness) elect() (term uint64) {
	require.NoError(hs.t, hs.r.rn.Campaign())
	hs.sync()
	term = hs.r.rn.BasicStatus().GetTerm()
	majority := hs.r.config.Voters[1 : len(hs.r.config.Voters)/2+1]
	for _, v := range majority {
		hs.step(v.ID, &raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), Term: new(term + 1)})
	}
	hs.sync()
	term = hs.r.rn.BasicStatus().GetTerm()
	for _, v := range majority {
		hs.step(v.ID, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: new(term)})
	}
	hs.sync()
	return term
}

// ack delivers a voter's acknowledgement of all entries.
func (hs *harness) ack(voter uint64) {
	hs.step(voter, &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), Term: new(hs.r.raftTerm), Index: new(hs.r.log.LastIndex())})
	hs.sync()
}

// submit queues a command with a deadline of one second.
func (hs *harness) submit(args ...string) *Request {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	spec := catalog.Commands.Executable(raw)
	require.NotNil(hs.t, spec)
	req := &Request{Call: command.NewCall(spec, raw, 2), Deadline: hs.clock.mono + time.Second.Nanoseconds()}
	hs.r.Submit(req)
	hs.round()
	return req
}

// requireOutcome fails unless the request finished with the given outcome.
func (hs *harness) requireOutcome(want Outcome, req *Request) {
	hs.t.Helper()
	got, done := hs.finished[req]
	require.True(hs.t, done, "%q is not finished", req.Call.Args)
	require.Equal(hs.t, want, got, "%q", req.Call.Args)
}

func (hs *harness) requirePending(req *Request) {
	hs.t.Helper()
	require.NotContains(hs.t, hs.finished, req, "%q is finished", req.Call.Args)
}

// read runs a read against the replica's store at time now, in Unix milliseconds.
func (hs *harness) read(now int64, args ...string) string {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	c := command.NewCall(catalog.Commands.Executable(raw), raw, 2)
	hs.r.State().Read(c, now, 0, 1, ring.Spread)
	return string(c.Out.Buf)
}

// hash returns the hash of the replica's store.
func (hs *harness) hash() (hash uint64) {
	hs.r.State().View(func(st *store.Store) { hash = st.Hash() })
	return hash
}

// Send implements Host.
func (hs *harness) Send(_ cluster.NodeID, _ uint32, m Message) {
	hs.sent = append(hs.sent, m.Raft)
	if m.Deferrable {
		hs.deferred = append(hs.deferred, m.Raft.GetTo())
	}
}

// SendSnapshot implements Host.
func (hs *harness) SendSnapshot(_ cluster.NodeID, _ SnapshotHeader, body io.ReadCloser, done func(error)) {
	body.Close()
	done(io.ErrClosedPipe)
}

// Write implements Host.
func (hs *harness) Write(w *wal.Write) { hs.log.Append(w) }

// Post implements Host.
func (hs *harness) Post(_ *Replica, fn func()) { hs.posted = append(hs.posted, fn) }

// Wake implements Host.
func (hs *harness) Wake(*Replica) {}

// Background implements Host.
func (hs *harness) Background(fn func()) { fn() }

// BeginCompaction implements Host.
func (hs *harness) BeginCompaction() bool { return hs.compacting == 0 }

// EndCompaction implements Host.
func (hs *harness) EndCompaction() { hs.compactionsEnded++ }

// Pace implements Host.
func (hs *harness) Pace() (rest func()) { return func() {} }

// Finish implements Host.
func (hs *harness) Finish(req *Request, o Outcome) { hs.finished[req] = o }

// Publish implements Host.
func (hs *harness) Publish(messages []command.Message) {
	for _, m := range messages {
		hs.published = append(hs.published, string(m.Text))
	}
}

// LoseMessages implements Host.
func (hs *harness) LoseMessages() { hs.losses++ }

// LeadershipChanged implements Host.
func (hs *harness) LeadershipChanged(*Replica) {}

// Changed implements Host.
func (hs *harness) Changed(*Replica) {}

// LongPolls implements Host.
func (hs *harness) LongPolls() LongPolls { return nil }

// Disk implements Host.
func (hs *harness) Disk(node cluster.NodeID) cluster.DiskCondition { return hs.disks[node] }

// NextRequestID implements Host.
func (hs *harness) NextRequestID() uint64 { return 0 }

func (hs *harness) Proposed()                {}
func (hs *harness) StartChild(*Child)        {}
func (hs *harness) SnapshotStored(*Replica)  { hs.snapshotsStored++ }
func (hs *harness) Lost(cluster.NodeID) bool { return false }
func (hs *harness) Format() int              { return cmp.Or(hs.format, formats.Latest) }

// AwaitFor implements replica.Host.
func (hs *harness) AwaitFor(job func(), _ time.Duration) bool {
	job()
	return true
}
