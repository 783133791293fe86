package waiters

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/replica/replicatest"
)

// In this chain, the last client is tried before the second move returns an element to jobs.
const cycle = "BRPOPLPUSH jobs b 0, BRPOPLPUSH b jobs 0, BLPOP jobs 0"

// blockAll blocks commands, separated by commas, in order.
func (h *harness) blockAll(lines string) (blocked []*replica.Request) {
	for i, line := range strings.Split(lines, ", ") {
		blocked = append(blocked, h.wait(&replica.Wait{ID: uint64(i + 1)}, line))
	}
	return blocked
}

// write returns the request for a command, or for a transaction of several that are separated by commas.
func (h *harness) write(lines string) *replica.Request {
	var txn command.Transaction
	var req *replica.Request
	for line := range strings.SplitSeq(lines, ", ") {
		req = h.Request(strings.Fields(line)...)
		txn.Add(req.Call.Spec, req.Call.Args, 2)
	}
	if strings.Contains(lines, ", ") {
		spec, args := txn.Command(nil)
		req.Call = command.NewCall(spec, args, 2)
	}
	return req
}

func TestChainOfMovesEndsBeforeTheNextCommand(t *testing.T) {
	const push = "RPUSH jobs x, SET k v"
	for name, test := range map[string]struct{ blocked, write string }{
		"transaction":     {cycle, push},
		"script":          {cycle, "EVAL redis.call('RPUSH',KEYS[1],'x') 1 jobs"},
		"rename":          {cycle, "RENAME spare jobs"},
		"two laps":        {"BRPOPLPUSH jobs b 0, BRPOPLPUSH b jobs 0, " + cycle, push},
		"both ends":       {"BRPOPLPUSH a b 0, BRPOPLPUSH b jobs 0, BLPOP a jobs 0", "RENAME spare a"},
		"unused shortcut": {"BRPOPLPUSH a b 0, BRPOPLPUSH a jobs 0, BRPOPLPUSH b c 0, BRPOPLPUSH c jobs 0, BLPOP jobs 0", "RENAME spare a"},
		"unchanged key":   {"BRPOPLPUSH z jobs 0, BLPOP jobs 0", "RPUSHX jobs y, RPUSH z x"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t, replicatest.NewSingleVoter)
			s.do("RPUSH", "spare", "x")
			blocked := s.blockAll(test.blocked + ", BLPOP jobs 0")
			served, younger := blocked[len(blocked)-2], blocked[len(blocked)-1]

			write, pop, late := s.write(test.write), s.write("LPOP jobs"), s.write("BLPOP jobs 0")
			late.Wait = &replica.Wait{ID: 100, Until: late.Deadline}
			for _, req := range []*replica.Request{write, pop, late} {
				s.Replica.Submit(req)
			}
			for range len(blocked) {
				if s.Sync(); s.Finished[served] != replica.Done {
					s.RequirePending(write)
				}
			}
			requireReply(t, s, poppedJob("x"), served)
			requireReply(t, s, "$-1\r\n", pop)
			s.RequireOutcome(replica.Done, write)
			s.RequireOutcome(replica.Waiting, younger)
			s.RequireOutcome(replica.Waiting, late)

			s.Replica.ReturnWaits(func(*replica.Request) bool { return true })
			require.Empty(t, s.set.reserved)
			require.Empty(t, s.set.destinations)
			require.Zero(t, s.set.links)
		})
	}
}

func TestWritesThatNeedNoSecondBatchReserveNothing(t *testing.T) {
	for _, test := range []struct{ blocked, write string }{
		{cycle, "RPUSH jobs x"},
		{"BRPOPLPUSH jobs active 0, BRPOPLPUSH jobs active 0", "RPUSH jobs x, SET k v"},
		{"BRPOPLPUSH jobs b 0, BRPOPLPUSH b c 0", "RPUSH jobs x, SET k v"},
	} {
		s := newHarness(t, replicatest.NewSingleVoter)
		s.blockAll(test.blocked)
		write := s.write(test.write)
		s.Replica.Submit(write)
		s.Sync()
		s.RequireOutcome(replica.Done, write)
		require.False(t, write.Reserves, test.blocked)
	}
}
