package waiters

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
)

// watch blocks a client with keys in several partitions on one of them. id is also its ticket and its age.
func (h *harness) watch(id uint64, key string) *replica.Request {
	return h.wait(&replica.Wait{ID: id, Start: int64(id), Ticket: id}, "RINGKV.LOOK.LIST "+key)
}

// takeTurn sends the pop of the client with a ticket.
func (h *harness) takeTurn(ticket uint64, key string) *replica.Request {
	return h.wait(&replica.Wait{ID: 1000 + ticket, Start: int64(ticket), Ticket: ticket, Until: 1}, "BLPOP "+key+" 0")
}

func (h *harness) do(args ...string) *replica.Request {
	req := h.Submit(args...)
	h.quiesce()
	return req
}

func requireReply(t *testing.T, h *harness, want string, req *replica.Request) {
	t.Helper()
	h.quiesce()
	h.RequireOutcome(replica.Done, req)
	require.Equal(t, want, string(req.Call.Out.Buf))
}

func poppedJob(element string) string { return "*2\r\n$4\r\njobs\r\n$1\r\n" + element + "\r\n" }

func TestKeyIsReservedUntilCalledClientsHavePopped(t *testing.T) {
	s := newHarness(t, replicatest.NewSingleVoter)
	first, second := s.watch(1, "jobs"), s.watch(2, "jobs")
	third := s.wait(&replica.Wait{ID: 3, Start: 3}, "BLPOP jobs 0")
	push := s.do("RPUSH", "jobs", "a", "b", "c")
	requireReply(t, s, command.CalledByPush, first)
	requireReply(t, s, command.CalledByPush, second)
	read, pop := s.do("LLEN", "jobs"), s.do("LPOP", "jobs")
	requireReply(t, s, "+OK\r\n", s.do("SET", "other", "v"))
	requireReply(t, s, ":1\r\n", s.do("EXISTS", "other"))
	early := s.takeTurn(2, "jobs")
	for _, req := range []*replica.Request{push, read, pop, early} {
		s.RequirePending(req)
	}
	s.RequireOutcome(replica.Waiting, third)

	requireReply(t, s, poppedJob("a"), s.takeTurn(1, "jobs"))
	requireReply(t, s, poppedJob("b"), early)
	requireReply(t, s, poppedJob("c"), third)
	requireReply(t, s, ":3\r\n", push)
	requireReply(t, s, ":0\r\n", read)
	requireReply(t, s, "$-1\r\n", pop)
	require.Empty(t, s.set.all)
	require.Empty(t, s.set.reserved)
}

func TestUnusedTurnPassesToTheNextWaiter(t *testing.T) {
	for name, end := range map[string]func(*harness){
		"released": func(s *harness) { s.Replica.EndWait(1) },
		"lapsed":   func(s *harness) { s.Clock.Advance(maxTurn); s.Replica.Tick() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, replicatest.NewSingleVoter)
			s.watch(1, "jobs")
			next := s.wait(&replica.Wait{ID: 2, Start: 2}, "BLPOP jobs 0")
			push := s.do("RPUSH", "jobs", "a")
			pop := s.do("LPOP", "jobs")
			s.RequireOutcome(replica.Waiting, next)
			end(s)
			s.quiesce()
			requireReply(t, s, poppedJob("a"), next)
			requireReply(t, s, ":1\r\n", push)
			requireReply(t, s, "$-1\r\n", pop)
		})
	}
}

func TestDeposedLeaderAcknowledgesThePushThatItHasWithheld(t *testing.T) {
	s := newHarness(t, replicatest.New)
	s.SubmitWait(&replica.Wait{ID: 1, Ticket: 1}, "RINGKV.LOOK.LIST jobs")
	push := s.Submit("RPUSH", "jobs", "a")
	s.Ack()
	pop := s.Submit("LPOP", "jobs")
	s.RequirePending(push)
	s.Depose()
	s.RequireOutcome(replica.Done, push)
	s.RequireOutcome(replica.NotExecuted, pop)
}

func TestConcurrentPushesShareAReservation(t *testing.T) {
	s := newHarness(t, replicatest.NewSingleVoter)
	watches := []*replica.Request{s.watch(1, "jobs"), s.watch(2, "jobs"), s.watch(3, "jobs")}
	s.do("RPUSH", "jobs", "a")
	s.do("RPUSH", "jobs", "b")
	s.do("RPUSH", "jobs", "c")
	s.RequireOutcome(replica.Waiting, watches[1])
	s.takeTurn(1, "jobs")
	for _, w := range watches {
		requireReply(t, s, command.CalledByPush, w)
	}
}

func TestWaiterFollowsTheStepThatFillsAndUnlocksItsKey(t *testing.T) {
	const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
	s := newHarness(t, replicatest.NewSingleVoter)
	first, second := s.wait(&replica.Wait{ID: 1}, "BLPOP jobs 0"), s.wait(&replica.Wait{ID: 2}, "BLPOP jobs 0")
	s.do("RINGKV.LOCK", txn, lockInfo, emptyProgram, "jobs")
	pop := s.do("LPOP", "jobs")
	var push command.Transaction
	c := s.Request("RPUSH", "jobs", "a", "b").Call
	push.Add(c.Spec, c.Args, 2)
	_, exec := push.Command(nil)
	s.do("RINGKV.FINISH", txn, "-", string(exec[1]), "jobs")
	requireReply(t, s, poppedJob("a"), first)
	requireReply(t, s, poppedJob("b"), second)
	requireReply(t, s, "$-1\r\n", pop)
}

func TestWaiterDoesNotFollowALockInTheSameBatch(t *testing.T) {
	const txn, lockInfo, emptyProgram = "12345678", "\x00\x00\x00\x00\x00", "\x00"
	s := newHarness(t, replicatest.NewSingleVoter)
	mover := s.wait(&replica.Wait{ID: 1}, "BLMOVE from to LEFT LEFT 0")
	s.Replica.Submit(s.Request("RINGKV.LOCK", txn, lockInfo, emptyProgram, "to"))
	s.do("RPUSH", "from", "1")
	s.RequireOutcome(replica.Waiting, mover)
	s.do("RINGKV.FINISH", txn, "-", emptyProgram, "to")
	requireReply(t, s, "$1\r\n1\r\n", mover)
}
