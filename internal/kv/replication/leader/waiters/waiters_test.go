package waiters

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/dedup"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/layout"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/lockqueue"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
	"github.com/ringkv/ringkv/test/seeds"
)

// harness is a replica with its waiters and the components that they depend on.
type harness struct {
	*replicatest.Harness
	set     *Set
	retries *dedup.Filter
}

func newHarness(t *testing.T, start func(*testing.T, func(*replica.Leader) replica.Hooks) *replicatest.Harness) *harness {
	s := &harness{}
	s.Harness = start(t, func(l *replica.Leader) replica.Hooks {
		locks := lockqueue.New(l)
		s.retries = dedup.New(l)
		s.set = New(l, locks, layout.New(l), s.retries)
		locks.Attach(s.set)
		return replica.Hooks{All: []replica.Hook{s.retries, locks, s.set}, Retries: s.retries, Locks: locks, Waiters: s.set}
	})
	return s
}

// wait submits a blocking command to a single voter and runs the replica until nothing changes.
func (h *harness) wait(w *replica.Wait, line string) *replica.Request {
	req := h.SubmitWait(w, line)
	h.quiesce()
	return req
}

// quiesce runs a single voter until nothing changes.
func (h *harness) quiesce() {
	for h.Sync(); len(h.set.ready) > 0 || !h.Leader.IsIdle() || h.Leader.HasQueuedWrites(); {
		h.Sync()
	}
}

// TestNoWaiterBlockedWhileDataExists checks that, whatever happens to the keys, available elements go to the oldest
// waiters and each goes to only one.
func TestNoWaiterBlockedWhileDataExists(t *testing.T) {
	random := seeds.Rand(t)
	s := newHarness(t, replicatest.NewSingleVoter)
	key := func() string { return string(rune('a' + random.IntN(4))) }
	element, got := 0, map[string]bool{}
	var waiting []*replica.Request
	for step := range 1500 {
		switch random.IntN(10) {
		case 0, 1, 2:
			call := []string{"BLPOP %s %s 0", "BRPOP %s %s 0", "BLMOVE %s %s LEFT RIGHT 0", "BLMPOP 0 2 %s %s LEFT COUNT 2"}[random.IntN(4)]
			waiting = append(waiting, s.wait(&replica.Wait{ID: uint64(step + 1), Start: int64(random.IntN(1000))}, fmt.Sprintf(call, key(), key())))
		case 3, 4, 5:
			args := []string{"RPUSH", key()}
			for range 1 + random.IntN(3) {
				element++
				args = append(args, fmt.Sprintf("<%d>", element))
			}
			s.Submit(args...)
		case 6:
			s.Submit("RENAME", key(), key())
		case 7:
			s.Submit([]string{"SADD", "SET"}[random.IntN(2)], key(), "v")
		case 8:
			s.Submit("DEL", key())
		case 9:
			s.Replica.EndWait(uint64(random.IntN(step + 1)))
			s.Round()
		}
		s.quiesce()
		for _, c := range s.set.all {
			require.Equal(t, waitBlocked, c.state)
			require.False(t, s.set.hasDataFor(c), "step %d: %q", step, c.Call.Args)
		}
		left := waiting[:0]
		for _, req := range waiting {
			if s.Finished[req] != replica.Done {
				left = append(left, req)
				continue
			}
			if string(req.Call.Args[0]) == "BLMOVE" {
				continue // another waiter may still get it
			}
			for _, e := range strings.Split(string(req.Call.Out.Buf), "\r\n") {
				if strings.HasPrefix(e, "<") {
					require.False(t, got[e], "step %d: %s was popped twice", step, e)
					got[e] = true
				}
			}
		}
		waiting = left
		require.Len(t, s.set.all, len(waiting))
	}
	require.Greater(t, len(got), 100)
}

// TestNewLeaderKnowsServedWaiters covers an old leader that failed before replying.
func TestNewLeaderKnowsServedWaiters(t *testing.T) {
	s := newHarness(t, replicatest.NewSingleVoter)
	s.Submit("RPUSH", "jobs", "1", "2")
	s.Sync()
	first := s.wait(&replica.Wait{ID: 1}, "BLPOP jobs 0")
	s.RequireOutcome(replica.Done, first)
	again := s.wait(&replica.Wait{ID: 1, Lost: true}, "BLPOP jobs 0")
	require.Equal(t, first.Call.Out.Buf, again.Call.Out.Buf)
	s.retries.Notify(replica.StateLoaded) // as if the reply had been too long to cache
	again = s.wait(&replica.Wait{ID: 1, Lost: true}, "BLPOP jobs 0")
	require.Contains(t, string(again.Call.Out.Buf), "-"+command.UnknownResult)
	other := s.wait(&replica.Wait{ID: 2, Lost: true}, "BLPOP jobs 0")
	require.Contains(t, string(other.Call.Out.Buf), "$1\r\n2\r\n")

	// A replica that started from a snapshot has no record, but can tell if a key is unchanged.
	revision := s.Replica.State().Revision()
	s.Submit("RPUSH", "jobs", "3")
	s.Submit("LPOP", "jobs")
	s.Sync()
	s.set.Notify(replica.StateLoaded)
	s.RequireOutcome(replica.Waiting, s.wait(&replica.Wait{ID: 3, Lost: true, Since: revision}, "BLPOP quiet 0"))
	unknown := s.wait(&replica.Wait{ID: 4, Lost: true, Since: revision}, "BLPOP jobs 0")
	require.Contains(t, string(unknown.Call.Out.Buf), "-"+command.UnknownResult)
}

// TestNewReplicaRepeatsLaterPops covers a pop that is lost before it has blocked, and so has no revision.
func TestNewReplicaRepeatsLaterPops(t *testing.T) {
	s := newHarness(t, replicatest.New)
	s.Submit("RPUSH", "jobs", "1", "2")
	s.Ack()
	s.Depose()
	s.set.Notify(replica.StateLoaded)
	s.Clock.Advance(time.Second)
	s.Lead()
	recordAge := s.Leader.ElectedAt() - s.set.served.completeAt
	pop := func(id, term uint64, age int64) string {
		req := s.SubmitWait(&replica.Wait{ID: id, Lost: true, Attempts: replica.Forwarding{Term: term, Age: age}}, "BLPOP jobs 0")
		s.Ack()
		return string(req.Call.Out.Buf)
	}
	require.Contains(t, pop(1, s.Leader.Term(), recordAge), command.UnknownResult, "it may be in the snapshot")
	require.Contains(t, pop(2, s.Leader.Term()-1, 0), command.UnknownResult, "its age was measured before the election")
	require.Contains(t, pop(3, 0, 0), command.UnknownResult, "an earlier version sends no age")
	require.Contains(t, pop(4, s.Leader.Term(), recordAge-1), "$1\r\n1\r\n")
}

func TestServedRecordForgetsOldestCall(t *testing.T) {
	var served servedWaiters
	clock := &replicatest.Clock{}
	for n := range uint64(maxServed + 1) {
		clock.Advance(time.Second)
		served.add([]uint64{n}, n+1, clock)
	}
	require.False(t, served.has(0))
	require.EqualValues(t, 1, served.completeSince)
	require.Equal(t, time.Second.Nanoseconds(), served.completeAt)
}

// TestOldestWaiterIsServedFirst checks that the order of arrival at the leader does not matter.
func TestOldestWaiterIsServedFirst(t *testing.T) {
	s := newHarness(t, replicatest.NewSingleVoter)
	second := s.wait(&replica.Wait{ID: 1, Start: 2000}, "BLPOP jobs 0")
	first := s.wait(&replica.Wait{ID: 2, Start: 1000}, "BLPOP jobs 0")
	s.Submit("RPUSH", "jobs", "1")
	s.quiesce()
	s.RequireOutcome(replica.Done, first)
	s.RequireOutcome(replica.Waiting, second)
}

func TestEachZAddOfABatchServesAWaiter(t *testing.T) {
	s := newHarness(t, replicatest.NewSingleVoter)
	first := s.wait(&replica.Wait{ID: 1}, "BZPOPMAX jobs 0")
	second := s.wait(&replica.Wait{ID: 2}, "BZPOPMAX jobs 0")
	s.Replica.Submit(s.Request("ZADD", "jobs", "1", "x"))
	s.Replica.Submit(s.Request("ZADD", "jobs", "1", "y"))
	s.Submit("DEL", "jobs")
	s.quiesce()
	s.RequireOutcome(replica.Done, first)
	s.RequireOutcome(replica.Done, second)
}

// During the grace period, the first waiter to arrive must not overtake older ones.
func TestNewLeaderGracePeriodForWaiters(t *testing.T) {
	s := newHarness(t, replicatest.New)
	s.Submit("RPUSH", "old", "0")
	s.Ack()
	s.Depose()
	s.Lead()
	wait := func(id uint64, startedAt int64, args ...string) *replica.Request {
		req := s.SubmitWait(&replica.Wait{ID: id, Start: startedAt}, strings.Join(args, " "))
		s.Ack()
		return req
	}
	worker := wait(1, 4000, "BLPOP", "old", "0")
	s.RequireOutcome(replica.Done, worker) // that element cannot have had waiters
	last := wait(2, 3000, "BLPOP", "jobs", "0")
	s.Submit("RPUSH", "jobs", "1", "2")
	s.Ack()
	second := wait(3, 2000, "BLPOP", "jobs", "0")
	first := wait(4, 1000, "BLPOP", "jobs", "0")
	for range graceTicks {
		for _, req := range []*replica.Request{first, second, last} {
			require.NotContains(t, s.Finished, req)
		}
		s.Replica.Tick()
		s.Ack()
	}
	s.RequireOutcome(replica.Done, first)
	s.RequireOutcome(replica.Done, second)
	s.RequireOutcome(replica.Waiting, last)
	require.Contains(t, string(first.Call.Out.Buf), "$1\r\n1\r\n")
	require.Contains(t, string(second.Call.Out.Buf), "$1\r\n2\r\n")
}

// A push to one key must not let a waiter pop while a transaction has locked its other key.
func TestWaiterRunsAfterItsKeysAreUnlocked(t *testing.T) {
	const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
	s := newHarness(t, replicatest.NewSingleVoter)
	mover := s.wait(&replica.Wait{ID: 1}, "BLMOVE from to LEFT LEFT 0")
	s.Submit("RINGKV.LOCK", txn, lockInfo, emptyProgram, "to")
	s.quiesce()
	push := s.Submit("RPUSH", "from", "1")
	s.quiesce()
	s.RequireOutcome(replica.Done, push)
	s.RequireOutcome(replica.Waiting, mover)
	s.Submit("RINGKV.FINISH", txn, "-", emptyProgram, "to")
	s.quiesce()
	s.RequireOutcome(replica.Done, mover)
	require.Equal(t, "$1\r\n1\r\n", string(mover.Call.Out.Buf))
}

// The step that releases the lock is applied before the push, so it finds no element for the waiter.
func TestWaiterGetsAPushThatFollowsTheLastStepOfATransaction(t *testing.T) {
	const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
	s := newHarness(t, replicatest.New)
	mover := s.SubmitWait(&replica.Wait{ID: 1}, "BLMOVE from to LEFT LEFT 0")
	s.Submit("RINGKV.LOCK", txn, lockInfo, emptyProgram, "to")
	s.Ack()
	s.Submit("RINGKV.FINISH", txn, "-", emptyProgram, "to")
	s.Sync()
	push := s.Submit("RPUSH", "from", "1")
	s.Ack()
	s.RequireOutcome(replica.Done, push)
	s.Ack()
	s.RequireOutcome(replica.Done, mover)
	require.Equal(t, "$1\r\n1\r\n", string(mover.Call.Out.Buf))
}

func TestWaiterThatIsEndedWhileLockedTimesOutAfterwards(t *testing.T) {
	const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
	s := newHarness(t, replicatest.NewSingleVoter)
	mover := s.wait(&replica.Wait{ID: 1}, "BLMOVE from to LEFT LEFT 0")
	s.Submit("RINGKV.LOCK", txn, lockInfo, emptyProgram, "to")
	s.quiesce()
	s.Submit("RPUSH", "from", "1") // with data, the timeout must go through the log
	s.quiesce()
	s.Replica.EndWait(1)
	s.quiesce()
	s.Submit("DEL", "from")
	s.quiesce()
	s.RequireOutcome(replica.Waiting, mover)
	s.Submit("RINGKV.FINISH", txn, "-", emptyProgram, "to")
	s.quiesce()
	s.quiesce()
	s.RequireOutcome(replica.Done, mover)
	require.True(t, mover.Call.Out.IsNull())
}

// A pop that is proposed just before its deadline gets time to commit, but not forever.
func TestProposedPopOutlivesItsDeadline(t *testing.T) {
	s := newHarness(t, replicatest.New)
	s.Submit("RPUSH", "k", "a", "b")
	s.Ack()
	proposeLate := func(id uint64) *replica.Request {
		req := s.Request("BLPOP", "k", "1")
		req.Deadline, req.Wait = s.Clock.Monotonic()+1, &replica.Wait{ID: id, Until: s.Clock.Monotonic()}
		s.SubmitRequest(req)
		s.Clock.Advance(100 * time.Millisecond)
		s.Replica.Tick()
		s.RequirePending(req)
		return req
	}
	req := proposeLate(1)
	s.Replica.ExtendDeadlines(replica.ConfirmTimeout.Nanoseconds()) // as after a long command
	s.Clock.Advance(replica.ConfirmTimeout)
	s.Replica.Tick()
	s.Ack()
	s.RequireOutcome(replica.Done, req)
	require.Equal(t, "*2\r\n$1\r\nk\r\n$1\r\na\r\n", string(req.Call.Out.Buf))

	req = proposeLate(2)
	s.Clock.Advance(replica.ConfirmTimeout)
	s.Replica.Tick()
	s.RequireOutcome(replica.Unknown, req)
}
