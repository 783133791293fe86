package replica

import (
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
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

	allowQuarantine bool // quarantine does not fail the test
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

func (s *harness) openLog() *wal.Recovery {
	l, found, err := wal.Open(wal.Options{
		FS: s.fs, Dir: "/log", NodeID: "a", SegmentBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler),
		Clock: func() time.Time { return time.Unix(0, s.clock.mono) }, Manual: func(work func() time.Duration) { s.work = work },
	})
	require.NoError(s.t, err)
	s.log = l
	return found
}

func (s *harness) start(found *wal.Replica) {
	var err error
	s.r, err = New(Options{
		Partitions: 1, ID: 1, Node: "a", Host: s, Clock: s.clock, Log: s.log.Group(0), FS: s.fs, SnapshotDir: "/log/snapshots",
		Logger: slog.New(slog.DiscardHandler), Timing: DefaultTiming(), Settings: cluster.DefaultSettings(),
	}, found)
	require.NoError(s.t, err)
}

// crash simulates a power loss and restarts the replica from stable storage.
func (s *harness) crash() {
	s.fs = s.fs.Crash(0, 0)
	s.sent, s.posted = nil, nil
	s.start(s.openLog().Replicas[0])
}

// round runs the replica until it is idle or waiting for the log.
func (s *harness) round() {
	for {
		s.r.Flush()
		if s.r.state == cluster.ReplicaQuarantined && !s.allowQuarantine {
			require.Fail(s.t, "refused", s.r.reason)
		}
		if len(s.posted) == 0 {
			return
		}
		posted := s.posted
		s.posted = nil
		for _, fn := range posted {
			fn()
		}
	}
}

// sync syncs the log and runs the completions.
func (s *harness) sync() {
	s.round()
	s.work()
	s.round()
}

// step delivers a message from a voter and runs a round.
func (s *harness) step(from uint64, m *raftpb.Message) {
	s.stepStamped(from, Message{Raft: m})
}

func (s *harness) stepStamped(from uint64, m Message) {
	m.Raft.From, m.Raft.To = new(from), new(uint64(1))
	s.r.Step(cluster.NodeID(rune('a'+from-1)), m)
	s.round()
}

// take clears the sent messages and returns those of the given type.
func (s *harness) take(typ raftpb.MessageType) []*raftpb.Message {
	var out []*raftpb.Message
	for _, m := range s.sent {
		if m.GetType() == typ {
			out = append(out, m)
		}
	}
	s.sent = nil
	return out
}

// lead makes the replica leader, with its first entry committed.
func (s *harness) lead() (term uint64) {
	term = s.elect()
	s.ack(2)
	require.True(s.t, s.r.leading && s.r.appliedTerm == term, "leads, and has applied an entry of its term")
	return term
}

// elect makes the replica leader.
func (s *harness) elect() (term uint64) {
	require.NoError(s.t, s.r.rn.Campaign())
	s.sync()
	term = s.r.rn.BasicStatus().GetTerm()
	majority := s.r.config.Voters[1 : len(s.r.config.Voters)/2+1]
	for _, v := range majority {
		s.step(v.ID, &raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), Term: new(term + 1)})
	}
	s.sync()
	term = s.r.rn.BasicStatus().GetTerm()
	for _, v := range majority {
		s.step(v.ID, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), Term: new(term)})
	}
	s.sync()
	return term
}

// ack delivers a voter's acknowledgement of all entries.
func (s *harness) ack(voter uint64) {
	s.step(voter, &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), Term: new(s.r.raftTerm), Index: new(s.r.log.LastIndex())})
	s.sync()
}

// submit queues a command with a deadline of one second.
func (s *harness) submit(args ...string) *Request { return s.submitForwarded(nil, args...) }

// submitForwarded is like submit, for a forwarded write.
func (s *harness) submitForwarded(sent *Forwarding, args ...string) *Request {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	spec := catalog.Commands.Executable(raw)
	require.NotNil(s.t, spec)
	c := &Request{Call: command.NewCall(spec, raw, 2), Deadline: s.clock.mono + time.Second.Nanoseconds(), Forwarding: sent}
	s.r.Submit(c)
	s.round()
	return c
}

// requireOutcome fails unless the request finished with the given outcome.
func (s *harness) requireOutcome(want Outcome, c *Request) {
	s.t.Helper()
	got, done := s.finished[c]
	require.True(s.t, done, "%q is not finished", c.Call.Args)
	require.Equal(s.t, want, got, "%q", c.Call.Args)
}

func (s *harness) requirePending(c *Request) {
	s.t.Helper()
	require.NotContains(s.t, s.finished, c, "%q is finished", c.Call.Args)
}

// read runs a read against the replica's store at time now, in Unix milliseconds.
func (s *harness) read(now int64, args ...string) string {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	c := command.NewCall(catalog.Commands.Executable(raw), raw, 2)
	s.r.contexts.Read(c, s.r.store.Load(), now, 0, 1, ring.Spread)
	return string(c.Out.Buf)
}

// Send implements Host.
func (s *harness) Send(_ cluster.NodeID, _ uint32, m Message) {
	s.sent = append(s.sent, m.Raft)
	if m.Deferrable {
		s.deferred = append(s.deferred, m.Raft.GetTo())
	}
}

// SendSnapshot implements Host.
func (s *harness) SendSnapshot(_ cluster.NodeID, _ SnapshotHeader, body io.ReadCloser, done func(error)) {
	body.Close()
	done(io.ErrClosedPipe)
}

// Write implements Host.
func (s *harness) Write(w *wal.Write) { s.log.Append(w) }

// Post implements Host.
func (s *harness) Post(_ *Replica, fn func()) { s.posted = append(s.posted, fn) }

// Wake implements Host.
func (s *harness) Wake(*Replica) {}

// Background implements Host.
func (s *harness) Background(fn func()) { fn() }

// BeginCompaction implements Host.
func (s *harness) BeginCompaction() bool { return s.compacting == 0 }

// EndCompaction implements Host.
func (s *harness) EndCompaction() { s.compactionsEnded++ }

// Pace implements Host.
func (s *harness) Pace(int) (rest func()) { return func() {} }

// Finish implements Host.
func (s *harness) Finish(c *Request, o Outcome) { s.finished[c] = o }

// Publish implements Host.
func (s *harness) Publish([]command.Message) {}

// LeadershipChanged implements Host.
func (s *harness) LeadershipChanged(*Replica) {}

// Changed implements Host.
func (s *harness) Changed(*Replica) {}

func (s *harness) StartChild(*Child)        {}
func (s *harness) SnapshotStored(*Replica)  {}
func (s *harness) Lost(cluster.NodeID) bool { return false }
