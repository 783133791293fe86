package replica

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// The leader of a later term either returns the cached reply or executes the write.
func TestRetriedWriteExecutesOnce(t *testing.T) {
	s := newHarness(t)
	first := s.lead()
	requireReply := func(want string, sent Forwarding) {
		t.Helper()
		c := s.submitForwarded(&sent, "INCR", "n")
		if s.finished[c] != Done || len(c.Call.Out.Buf) == 0 {
			s.sync()
			s.ack(2)
		}
		s.requireOutcome(Done, c)
		require.Contains(t, string(c.Call.Out.Buf), want)
	}
	requireReply(":1", Forwarding{ID: 1, Term: first})
	s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(first + 1)})
	s.clock.mono += time.Second.Nanoseconds()
	next := s.lead()
	age := time.Second.Nanoseconds()
	requireReply(":1", Forwarding{ID: 1, Term: next, LostTerm: first, Age: age})
	requireReply(":2", Forwarding{ID: 2, Term: next, LostTerm: first, Age: age})
	requireReply("-"+command.UnknownResult, Forwarding{ID: 3, Term: next, LostTerm: first, Age: age + time.Hour.Nanoseconds()})

	late := s.submitForwarded(&Forwarding{ID: 4, Term: first}, "INCR", "n")
	s.requireOutcome(NotExecuted, late)
	requireReply(":3", Forwarding{ID: 4, Term: next})
}

// If the age were too low, a leader that started during the suspension would execute the write again.
func TestWriteAgeIncludesSuspension(t *testing.T) {
	for name, c := range map[string]struct{ slept, putBack, atLeast time.Duration }{
		"awake":                            {atLeast: time.Second},
		"asleep":                           {slept: time.Minute, atLeast: time.Minute},
		"asleep, and the clock was set":    {slept: time.Minute, putBack: time.Hour, atLeast: time.Minute},
		"asleep, and set by nearly as far": {slept: time.Minute, putBack: 59 * time.Second, atLeast: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			clock, r := &manualClock{mono: time.Hour.Nanoseconds()}, &Request{}
			r.MarkForwarded(1, 7, clock)
			r.Forwarding.MarkLost(clock.mono)
			clock.mono += time.Second.Nanoseconds()
			clock.slept += (c.slept - c.putBack).Nanoseconds()
			r.MarkForwarded(2, 8, clock)
			require.GreaterOrEqual(t, time.Duration(r.Forwarding.Age), c.atLeast)
			require.Equal(t, c.slept == 0, time.Duration(r.Forwarding.Age) == time.Second)
		})
	}
}

func TestReplyCacheIsBounded(t *testing.T) {
	clock := &manualClock{}
	clock.moveTo(time.Hour)
	var m replyCache
	m.reset(1024, clock.mono)
	require.Equal(t, minReplyCacheBytes, m.capacity)
	value := bytes.Repeat([]byte("v"), 1000)
	for id := range uint64(1000) {
		clock.mono += time.Millisecond.Nanoseconds()
		m.add(&cachedReply{id, id, id + 1, value}, clock)
	}
	require.LessOrEqual(t, len(m.current.buf)+len(m.previous.buf), 2*(minReplyCacheBytes+1100))
	_, found := m.find(0)
	require.False(t, found)
	first := uint64(time.Duration(m.completeSince()-time.Hour.Nanoseconds()) / time.Millisecond)
	require.Greater(t, first, uint64(100))
	for id := first; id < 1000; id++ {
		w, found := m.find(id)
		require.True(t, found, "%d is of later than what is complete from %d on", id, first)
		require.Equal(t, cachedReply{id, id, id + 1, value}, w)
	}
	m.add(&cachedReply{id: 1000, reply: make([]byte, minReplyCacheBytes)}, clock)
	w, found := m.find(1000)
	require.True(t, found)
	require.Empty(t, w.reply)

	for range 4 { // no further writes
		clock.mono += replyCacheTTL.Nanoseconds()
		m.expire(clock.mono)
	}
	require.Zero(t, cap(m.current.buf)+cap(m.previous.buf))
}
