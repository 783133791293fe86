package node

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// submitCharged submits a call that cannot be retried, and charges its reply to b.
func (s *testNode) submitCharged(b *budget.Budget, args ...string) *command.Call {
	account := new(command.Account)
	account.Init(b, budget.Replies)
	call := s.newCall(args...)
	call.Charge(account, false)
	s.node.Submit([]*command.Call{call})
	return call
}

// exhaustBudgets overdraws the nodes' budgets until release is called.
func exhaustBudgets(nodes ...*testNode) (release func()) {
	holds := make([]budget.Account, len(nodes))
	for i, s := range nodes {
		holds[i].Init(s.node.Budget(), budget.Requests)
		holds[i].Force(2 * budget.Unlimited)
	}
	return func() {
		for i := range holds {
			holds[i].Close()
		}
	}
}

func TestCrossPartitionDeletesWorkWithoutMemory(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 1)
	empty, jobs := keyOf(0, 2), keyOf(1, 2)
	element := func(i int) string { return strconv.Itoa(i) + strings.Repeat("v", 100<<10) }
	for i := range 12 {
		require.Equal(t, ":"+strconv.Itoa(i+1)+"\r\n", nodes[0].do("RPUSH", jobs, element(i)))
	}
	for _, s := range nodes {
		s.node.admission.ledger.SetMemoryLimit(1)
	}
	defer exhaustBudgets(nodes...)()

	var calls []*command.Call
	script := scriptArgs("ringkv.run", "redis.call('DEL', KEYS[1]) return #redis.call('RPOP', KEYS[2])", empty, jobs)
	for i, s := range nodes { // one of them forwards the lock
		reply := s.submitCharged(s.node.Budget(), "LMPOP", "2", empty, jobs, "LEFT").Wait()
		require.True(t, string(reply) == "*2\r\n"+bulk(jobs)+"*1\r\n"+bulk(element(i)), "%.200s", reply)
		for range 3 {
			calls = append(calls, s.submitCharged(s.node.Budget(), script...))
		}
	}
	for _, c := range calls {
		require.Regexp(t, `^:10240[12]\r`, string(c.Wait()))
	}
	require.Equal(t, ":4\r\n", nodes[0].do("LLEN", jobs))
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, time.Millisecond)
}

func TestRepliesOfBlockingCommandsAreCharged(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 1)
	stream, value := keyOf(0, 2), strings.Repeat("v", 200<<10)
	var calls []*command.Call
	for _, s := range nodes {
		calls = append(calls, s.startBlocked("XREAD", "BLOCK", "0", "STREAMS", stream, "$"))
	}
	release := exhaustBudgets(nodes...)
	require.Equal(t, bulk("1-0"), nodes[0].do("XADD", stream, "1", "f", value))
	for _, s := range nodes {
		calls = append(calls, s.submitCharged(budget.New(0, nil), "XREAD", "BLOCK", "0", "STREAMS", stream, "0"))
		require.Eventually(t, func() bool { return s.node.Budget().Waiting() == 2 }, testTimeout, time.Millisecond)
	}
	release()
	for _, c := range calls {
		require.True(t, string(c.Wait()) == xreadReply(stream, "1-0", value))
	}
	for _, s := range nodes {
		require.Eventually(t, func() bool { return s.node.Budget().Used() == 0 }, testTimeout, time.Millisecond)
	}

	list := keyOf(1, 2)
	for _, s := range nodes {
		for _, args := range [][]string{
			{"BLPOP", list, "0"}, {"BLPOP", "{" + stream + "}empty", list, "0"}, {"XREAD", "BLOCK", "0", "STREAMS", stream, "0"},
		} {
			s.do("RPUSH", list, value)
			b := budget.New(0, nil)
			require.Greater(t, len(s.submitCharged(b, args...).Wait()), len(value))
			require.Greater(t, b.Used(), int64(len(value)), "%q", args)
		}
	}
}
