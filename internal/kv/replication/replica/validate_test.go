package replica

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestInvalidMessagesAreDroppedAndCounted(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	last := s.r.log.LastIndex()
	of := func(typ raftpb.MessageType) *raftpb.Message {
		return &raftpb.Message{Type: typ.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(term)}
	}
	entry := func(typ raftpb.EntryType, index, term uint64, data string) *raftpb.Entry {
		return &raftpb.Entry{Type: typ.Enum(), Index: new(index), Term: new(term), Data: []byte(data)}
	}
	for name, c := range map[string]struct {
		typ    raftpb.MessageType
		change func(m *Message)
	}{
		"truncated context":           {raftpb.MsgHeartbeatResp, func(m *Message) { m.Raft.Context = []byte("odd") }},
		"unsolicited response":        {raftpb.MsgHeartbeatResp, func(m *Message) { m.Raft.Context = binary.LittleEndian.AppendUint64(nil, 7) }},
		"unbounded lease":             {raftpb.MsgHeartbeat, func(m *Message) { m.Echo = math.MaxInt64 }},
		"no sender":                   {raftpb.MsgHeartbeat, func(m *Message) { m.Raft.From = nil }},
		"from the receiver":           {raftpb.MsgHeartbeat, func(m *Message) { m.Raft.From = new(uint64(1)) }},
		"from a local Raft thread":    {raftpb.MsgStorageAppendResp, func(m *Message) { m.Raft.From = new(raft.LocalAppendThread) }},
		"wrong recipient":             {raftpb.MsgHeartbeat, func(m *Message) { m.Raft.To = new(uint64(3)) }},
		"term zero":                   {raftpb.MsgVote, func(m *Message) { m.Raft.Term = nil }},
		"maximum term":                {raftpb.MsgVote, func(m *Message) { m.Raft.Term = new(uint64(math.MaxUint64)) }},
		"a proposal":                  {raftpb.MsgProp, func(*Message) {}},
		"unknown type":                {55, func(*Message) {}},
		"a snapshot in a message":     {raftpb.MsgSnap, func(m *Message) { m.Raft.Snapshot = &raftpb.Snapshot{} }},
		"response for a future index": {raftpb.MsgAppResp, func(m *Message) { m.Raft.Index = new(last + 1) }},
		"a gap":                       {raftpb.MsgApp, func(m *Message) { m.Raft.Entries[0].Index = new(last + 2) }},
		"an entry of a later term":    {raftpb.MsgApp, func(m *Message) { m.Raft.Entries[0].Term = new(term + 2) }},
		"unknown entry type":          {raftpb.MsgApp, func(m *Message) { m.Raft.Entries[0].Type = raftpb.EntryType(9).Enum() }},
		"undecodable members": {raftpb.MsgApp, func(m *Message) {
			m.Raft.Entries[0] = entry(raftpb.EntryConfChangeV2, last+1, term+1, "odd")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := Message{Raft: of(c.typ)}
			if c.typ == raftpb.MsgApp {
				m.Raft.Term, m.Raft.Index, m.Raft.LogTerm = new(term+1), new(last), new(term)
				m.Raft.Entries = []*raftpb.Entry{entry(raftpb.EntryNormal, last+1, term+1, "")}
				require.NoError(t, s.r.validator.validateMessage(&m), "the unmodified message is valid")
			}
			c.change(&m)
			before := s.r.Dropped()
			s.r.Step("b", m)
			s.sync()
			require.Equal(t, before+1, s.r.Dropped())
			require.Equal(t, term, s.r.rn.BasicStatus().GetTerm(), "the leader keeps its term")
		})
	}
}

// A leader sends entries before they are synced and restarts in the same term, so it can get valid responses for
// entries that it no longer has.
func TestResponsesToRestartedLeaderAreValid(t *testing.T) {
	s := newHarness(t)
	term := s.lead()
	s.sync()
	s.crash()
	s.round()
	last := s.r.log.LastIndex()
	require.Equal(t, term, s.r.raftTerm)
	for _, m := range []*raftpb.Message{
		{Type: raftpb.MsgAppResp.Enum(), Index: new(last + 1)},
		{Type: raftpb.MsgHeartbeatResp.Enum(), Context: binary.LittleEndian.AppendUint64(nil, 7)},
	} {
		m.From, m.To, m.Term = new(uint64(2)), new(uint64(1)), new(term)
		s.r.Step("b", Message{Raft: m})
		s.sync()
	}
	require.Zero(t, s.r.Dropped())
	require.False(t, s.r.leading)
	require.LessOrEqual(t, s.r.rn.BasicStatus().GetCommit(), last)
}

// The stored log still has the entries that the append has just truncated.
func TestCommitIsClampedDuringTruncation(t *testing.T) {
	s := newHarness(t)
	open := appendMsg(5, initialIndex, initialTerm, nil, nil, nil)
	open.Commit = new(uint64(initialIndex))
	s.step(2, open)
	s.sync()
	last := s.r.log.LastIndex()
	for _, m := range []*raftpb.Message{
		appendMsg(6, initialIndex, initialTerm, nil),
		{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(6)), Commit: new(last)},
	} {
		m.From, m.To = new(uint64(3)), new(uint64(1))
		s.r.Step("c", Message{Raft: m})
	}
	s.sync()
	require.EqualValues(t, initialIndex+1, s.r.applied)
}

func TestInvalidSnapshotsAreRejected(t *testing.T) {
	s := newHarness(t)
	good := SnapshotHeader{From: 2, To: 1, RaftTerm: 5, Term: 5, Index: 9, Meta: SnapshotMeta{Config: threeVoters()}}
	require.NoError(t, s.r.validator.validateSnapshot(&good, s.r.raftTerm))
	for name, change := range map[string]func(h *SnapshotHeader){
		"no term":              func(h *SnapshotHeader) { h.Term = 0 },
		"a later term":         func(h *SnapshotHeader) { h.Term = 6 },
		"from itself":          func(h *SnapshotHeader) { h.From = 1 },
		"duplicate voter":      func(h *SnapshotHeader) { h.Meta.Voters = append(h.Meta.Voters, h.Meta.Voters[0]) },
		"outgoing voters only": func(h *SnapshotHeader) { h.Meta.Outgoing, h.Meta.Voters = h.Meta.Voters, nil },
		"both voter and learner": func(h *SnapshotHeader) {
			h.Meta.Learners = []cluster.Replica{{ID: 2, Node: "b"}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := good
			h.Meta.Config = threeVoters()
			change(&h)
			require.Error(t, s.r.ReceiveSnapshot("b", h, nil))
		})
	}
}

// TestRandomMessagesDoNotPanic sends random messages with values close to the replica's state. The replica may be
// quarantined, since its leader is inconsistent.
func TestRandomMessagesDoNotPanic(t *testing.T) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	for range 60 {
		s := newHarness(t)
		s.allowQuarantine = true
		if random.IntN(2) == 0 {
			s.lead()
		}
		for range 400 {
			for range 1 + random.IntN(4) { // in one round
				s.r.Step("b", randomMessage(random, s.r))
			}
			switch random.IntN(8) {
			case 0:
				s.clock.advance(time.Duration(random.IntN(100)) * time.Millisecond)
				s.r.Tick()
			case 1:
				s.submit("GET", "k")
			case 2:
				s.submit("SET", "k", "v")
			}
			if s.round(); random.IntN(2) == 0 {
				s.sync()
			}
		}
	}
}

func randomMessage(random *rand.Rand, r *Replica) Message {
	number := func(near uint64) *uint64 {
		switch random.IntN(12) {
		case 0:
			return nil
		case 1:
			return new(random.Uint64())
		default:
			return new(near + 2 - min(near+2, uint64(random.IntN(5))))
		}
	}
	term, last := r.rn.BasicStatus().GetTerm(), r.log.LastIndex()
	m := &raftpb.Message{
		Type: raftpb.MessageType(random.IntN(24)).Enum(), To: new(uint64(1)), From: new(2 + uint64(random.IntN(2))), Term: new(term),
		LogTerm: number(term),
		Index:   number(last), Commit: number(last), RejectHint: number(last), Reject: new(random.IntN(4) == 0),
	}
	switch random.IntN(20) { // mostly the current term, since others would end it
	case 0:
		m.Term = number(term)
	case 1:
		m.From = number(1)
	}
	if random.IntN(3) > 0 { // favor the common message types
		m.Type = []raftpb.MessageType{
			raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgAppResp, raftpb.MsgHeartbeatResp, raftpb.MsgVoteResp, raftpb.MsgPreVoteResp,
		}[random.IntN(6)].Enum()
	}
	if random.IntN(3) == 0 {
		m.Context = make([]byte, []int{3, 8, 8, 8, 16}[random.IntN(5)])
		m.Context[0] = byte(random.IntN(4))
	}
	if m.GetType() == raftpb.MsgApp {
		if known, err := r.log.Term(m.GetIndex()); err == nil && random.IntN(4) > 0 {
			m.LogTerm = new(known)
		}
		for i := range uint64(random.IntN(4)) {
			e := &raftpb.Entry{Term: m.Term, Index: new(m.GetIndex() + i + 1), Type: raftpb.EntryNormal.Enum()}
			switch random.IntN(16) {
			case 0:
				e.Index = number(last)
			case 1:
				e.Term = number(term)
			case 2:
				e.Type, e.Data = raftpb.EntryType(random.IntN(4)).Enum(), []byte{byte(random.IntN(256)), byte(random.IntN(256))}
			}
			m.Entries = append(m.Entries, e)
		}
	}
	return Message{Raft: m, SentAt: random.Int64(), Echo: random.Int64N(2_000_000_000)}
}
