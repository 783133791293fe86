package replica

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// wait submits a blocking command, without a timeout unless w has one.
func (s *harness) wait(w *Wait, args string) *Request {
	if w.Until == 0 {
		w.Until = math.MaxInt64
	}
	c := s.submitWait(w, strings.Fields(args)...)
	s.quiesce()
	return c
}

func (s *harness) submitWait(w *Wait, args ...string) *Request {
	var raw [][]byte
	for _, a := range args {
		raw = append(raw, []byte(a))
	}
	c := &Request{Call: command.NewCall(catalog.Commands.Executable(raw), raw, 2), Deadline: math.MaxInt64, Wait: w}
	s.r.Submit(c)
	return c
}

// quiesce runs the replica until nothing changes.
func (s *harness) quiesce() {
	s.sync()
	for len(s.r.waiters.ready) > 0 || len(s.r.proposals.pending) > 0 {
		s.sync()
	}
}

// TestNoWaiterBlockedWhileDataExists checks that, whatever happens to the keys, available elements go to the oldest
// waiters and each goes to only one.
func TestNoWaiterBlockedWhileDataExists(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	s := newSingleVoterHarness(t)
	key := func() string { return string(rune('a' + random.IntN(4))) }
	element, got := 0, map[string]bool{}
	var waiting []*Request
	for step := range 1500 {
		switch random.IntN(10) {
		case 0, 1, 2:
			call := []string{"BLPOP %s %s 0", "BRPOP %s %s 0", "BLMOVE %s %s LEFT RIGHT 0", "BLMPOP 0 2 %s %s LEFT COUNT 2"}[random.IntN(4)]
			waiting = append(waiting, s.wait(&Wait{ID: uint64(step + 1), Start: int64(random.IntN(1000))}, fmt.Sprintf(call, key(), key())))
		case 3, 4, 5:
			args := []string{"RPUSH", key()}
			for range 1 + random.IntN(3) {
				element++
				args = append(args, fmt.Sprintf("<%d>", element))
			}
			s.submit(args...)
		case 6:
			s.submit("RENAME", key(), key())
		case 7:
			s.submit([]string{"SADD", "SET"}[random.IntN(2)], key(), "v")
		case 8:
			s.submit("DEL", key())
		case 9:
			s.r.EndWait(uint64(random.IntN(step + 1)))
			s.round()
		}
		s.quiesce()
		for _, c := range s.r.waiters.all {
			require.Equal(t, waitBlocked, c.Wait.state)
			require.False(t, s.r.hasDataFor(c), "step %d: %q", step, c.Call.Args)
		}
		left := waiting[:0]
		for _, c := range waiting {
			if s.finished[c] != Done {
				left = append(left, c)
				continue
			}
			if string(c.Call.Args[0]) == "BLMOVE" {
				continue // another waiter may still get it
			}
			for _, e := range strings.Split(string(c.Call.Out.Buf), "\r\n") {
				if strings.HasPrefix(e, "<") {
					require.False(t, got[e], "step %d: %s was handed out twice", step, e)
					got[e] = true
				}
			}
		}
		waiting = left
		require.Len(t, s.r.waiters.all, len(waiting))
	}
	require.Greater(t, len(got), 100)
}

// TestNewLeaderKnowsServedWaiters covers an old leader that failed before replying.
func TestNewLeaderKnowsServedWaiters(t *testing.T) {
	s := newSingleVoterHarness(t)
	s.submit("RPUSH", "jobs", "1", "2")
	s.sync()
	first := s.wait(&Wait{ID: 1}, "BLPOP jobs 0")
	s.requireOutcome(Done, first)
	again := s.wait(&Wait{ID: 1, Lost: true}, "BLPOP jobs 0")
	require.Equal(t, first.Call.Out.Buf, again.Call.Out.Buf)
	s.r.replyCache.reset(1, s.clock.mono) // as if the reply had been too long to cache
	again = s.wait(&Wait{ID: 1, Lost: true}, "BLPOP jobs 0")
	require.Contains(t, string(again.Call.Out.Buf), "-"+command.UnknownResult)
	other := s.wait(&Wait{ID: 2, Lost: true}, "BLPOP jobs 0")
	require.Contains(t, string(other.Call.Out.Buf), "$1\r\n2\r\n")

	// A replica that started from a snapshot has no record, but can tell if a key is unchanged.
	revision := s.r.Store().Revision()
	s.submit("RPUSH", "jobs", "3")
	s.submit("LPOP", "jobs")
	s.sync()
	s.r.served = servedWaiters{from: s.r.Store(), completeSince: s.r.Store().Revision()}
	s.requireOutcome(Waiting, s.wait(&Wait{ID: 3, Lost: true, Since: revision}, "BLPOP quiet 0"))
	unsure := s.wait(&Wait{ID: 4, Lost: true, Since: revision}, "BLPOP jobs 0")
	require.Contains(t, string(unsure.Call.Out.Buf), "-"+command.UnknownResult)
}

// TestOldestWaiterIsServedFirst checks that the order of arrival at the leader does not matter.
func TestOldestWaiterIsServedFirst(t *testing.T) {
	s := newSingleVoterHarness(t)
	second := s.wait(&Wait{ID: 1, Start: 2000}, "BLPOP jobs 0")
	first := s.wait(&Wait{ID: 2, Start: 1000}, "BLPOP jobs 0")
	s.submit("RPUSH", "jobs", "1")
	s.quiesce()
	s.requireOutcome(Done, first)
	s.requireOutcome(Waiting, second)
}

// During the grace period, the first waiter to arrive must not overtake older ones.
func TestNewLeaderGracePeriodForWaiters(t *testing.T) {
	s := newHarness(t)
	s.lead()
	s.submit("RPUSH", "old", "0")
	s.sync()
	s.ack(2)
	s.step(2, &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(s.r.raftTerm + 1)})
	s.lead()
	act := func() {
		s.sync()
		s.ack(2)
	}
	wait := func(id uint64, began int64, args ...string) *Request {
		c := s.submitWait(&Wait{ID: id, Start: began, Until: math.MaxInt64}, args...)
		act()
		return c
	}
	worker := wait(1, 4000, "BLPOP", "old", "0")
	s.requireOutcome(Done, worker) // that element cannot have had waiters
	last := wait(2, 3000, "BLPOP", "jobs", "0")
	s.submit("RPUSH", "jobs", "1", "2")
	act()
	second := wait(3, 2000, "BLPOP", "jobs", "0")
	first := wait(4, 1000, "BLPOP", "jobs", "0")
	for range graceTicks {
		for _, c := range []*Request{first, second, last} {
			require.NotContains(t, s.finished, c)
		}
		s.r.Tick()
		act()
	}
	s.requireOutcome(Done, first)
	s.requireOutcome(Done, second)
	s.requireOutcome(Waiting, last)
	require.Contains(t, string(first.Call.Out.Buf), "$1\r\n1\r\n")
	require.Contains(t, string(second.Call.Out.Buf), "$1\r\n2\r\n")
}
