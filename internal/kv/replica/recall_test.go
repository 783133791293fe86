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
func TestAWriteThatIsSentAgainHappensOnce(t *testing.T) {
	s := newStand(t)
	first := s.lead()
	requireReply := func(want string, sent Sent) {
		t.Helper()
		c := s.submitSent(&sent, "INCR", "n")
		if s.finished[c] != Done || len(c.Call.Out.Buf) == 0 {
			s.sync()
			s.confirm(2)
		}
		s.requireOutcome(Done, c)
		require.Contains(t, string(c.Call.Out.Buf), want)
	}
	requireReply(":1", Sent{ID: 1, Term: first})
	s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(first + 1)})
	s.clock.mono += time.Second.Nanoseconds()
	next := s.lead()
	age := time.Second.Nanoseconds()
	requireReply(":1", Sent{ID: 1, Term: next, Lost: first, Age: age})
	requireReply(":2", Sent{ID: 2, Term: next, Lost: first, Age: age})
	requireReply("-"+command.UnknownResult, Sent{ID: 3, Term: next, Lost: first, Age: age + time.Hour.Nanoseconds()})

	late := s.submitSent(&Sent{ID: 4, Term: first}, "INCR", "n")
	s.requireOutcome(NotExecuted, late)
	requireReply(":3", Sent{ID: 4, Term: next})
}

// If the age were too low, a leader that started during the suspension would execute the write again.
func TestAWriteThatANodeSleptOverIsOld(t *testing.T) {
	for name, c := range map[string]struct{ slept, putBack, atLeast time.Duration }{
		"awake":                            {atLeast: time.Second},
		"asleep":                           {slept: time.Minute, atLeast: time.Minute},
		"asleep, and the clock was set":    {slept: time.Minute, putBack: time.Hour, atLeast: time.Minute},
		"asleep, and set by nearly as far": {slept: time.Minute, putBack: 59 * time.Second, atLeast: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			clock, r := &handClock{mono: time.Hour.Nanoseconds()}, &Request{}
			r.Address(1, 7, clock)
			r.Sent.Lose(clock.mono)
			clock.mono += time.Second.Nanoseconds()
			clock.slept += (c.slept - c.putBack).Nanoseconds()
			r.Address(2, 8, clock)
			require.GreaterOrEqual(t, time.Duration(r.Sent.Age), c.atLeast)
			require.Equal(t, c.slept == 0, time.Duration(r.Sent.Age) == time.Second)
		})
	}
}

func TestWhatIsRememberedIsBounded(t *testing.T) {
	clock := &handClock{}
	clock.moveTo(time.Hour)
	var m recollection
	m.begin(1024, clock.mono)
	require.Equal(t, minRecallBytes, m.room)
	value := bytes.Repeat([]byte("v"), 1000)
	for id := range uint64(1000) {
		clock.mono += time.Millisecond.Nanoseconds()
		m.add(&recalled{id, id, id + 1, value}, clock)
	}
	require.LessOrEqual(t, len(m.young.buf)+len(m.old.buf), 2*(minRecallBytes+1100))
	_, found := m.find(0)
	require.False(t, found)
	first := uint64(time.Duration(m.since()-time.Hour.Nanoseconds()) / time.Millisecond)
	require.Greater(t, first, uint64(100))
	for id := first; id < 1000; id++ {
		w, found := m.find(id)
		require.True(t, found, "%d is of later than what is complete from %d on", id, first)
		require.Equal(t, recalled{id, id, id + 1, value}, w)
	}
	m.add(&recalled{id: 1000, reply: make([]byte, minRecallBytes)}, clock)
	w, found := m.find(1000)
	require.True(t, found)
	require.Empty(t, w.reply)

	for range 4 { // no further writes
		clock.mono += recallFor.Nanoseconds()
		m.forget(clock.mono)
	}
	require.Zero(t, cap(m.young.buf)+cap(m.old.buf))
}
