package dedup

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
)

// The leader of a later term either returns the cached reply or executes the write.
func TestRetriedWriteExecutesOnce(t *testing.T) {
	s := replicatest.New(t, func(l *replica.Leader) replica.Hooks {
		f := New(l)
		return replica.Hooks{All: []replica.Hook{f}, Retries: f}
	})
	first := s.Leader.Term()
	forward := func(sent replica.Forwarding) *replica.Request {
		req := s.Request("INCR", "n")
		req.Forwarding = &sent
		return s.SubmitRequest(req)
	}
	requireReply := func(want string, sent replica.Forwarding) {
		t.Helper()
		req := forward(sent)
		if s.Finished[req] != replica.Done || len(req.Call.Out.Buf) == 0 {
			s.Ack()
		}
		s.RequireOutcome(replica.Done, req)
		require.Contains(t, string(req.Call.Out.Buf), want)
	}
	requireReply(":1", replica.Forwarding{ID: 1, Term: first})
	s.Depose()
	s.Clock.Advance(time.Second)
	s.Lead()
	next := s.Leader.Term()
	age := time.Second.Nanoseconds()
	requireReply(":1", replica.Forwarding{ID: 1, Term: next, LostTerm: first, Age: age})
	requireReply(":2", replica.Forwarding{ID: 2, Term: next, LostTerm: first, Age: age})
	requireReply("-"+command.UnknownResult, replica.Forwarding{ID: 3, Term: next, LostTerm: first, Age: age + time.Hour.Nanoseconds()})

	late := forward(replica.Forwarding{ID: 4, Term: first})
	s.RequireOutcome(replica.NotExecuted, late)
	requireReply(":3", replica.Forwarding{ID: 4, Term: next})

	old := age + time.Hour.Nanoseconds()
	requireReply(":4", replica.Forwarding{ID: 5, Term: next, LostTerm: first, Age: old, ClearedTerm: next})
	requireReply("-"+command.UnknownResult, replica.Forwarding{ID: 6, Term: next, LostTerm: first, Age: old, ClearedTerm: first})
}

func TestReplyCacheIsBounded(t *testing.T) {
	clock := &replicatest.Clock{}
	clock.Advance(time.Hour)
	var m replyCache
	m.reset(1024, clock.Monotonic())
	require.Equal(t, minReplyCacheBytes, m.capacity)
	value := bytes.Repeat([]byte("v"), 1000)
	for id := range uint64(1000) {
		clock.Advance(time.Millisecond)
		m.add(&cachedReply{id, id, id + 1, value}, clock)
	}
	require.LessOrEqual(t, len(m.current.buf)+len(m.previous.buf), 2*(minReplyCacheBytes+1100))
	_, found := m.find(0)
	require.False(t, found)
	first := uint64(time.Duration(m.completeSince()-time.Hour.Nanoseconds()) / time.Millisecond)
	require.Greater(t, first, uint64(100))
	for id := first; id < 1000; id++ {
		w, found := m.find(id)
		require.True(t, found, "request %d is missing, although the cache is complete from %d", id, first)
		require.Equal(t, cachedReply{id, id, id + 1, value}, w)
	}
	m.add(&cachedReply{id: 1000, reply: make([]byte, minReplyCacheBytes)}, clock)
	w, found := m.find(1000)
	require.True(t, found)
	require.Empty(t, w.reply)

	for range 4 { // no further writes
		clock.Advance(replyCacheTTL)
		m.expire(clock.Monotonic())
	}
	require.Zero(t, cap(m.current.buf)+cap(m.previous.buf))
}
