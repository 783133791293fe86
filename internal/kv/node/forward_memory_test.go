package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// doCharged executes a call for a client with a 16 MiB budget and the given reply window. With a window of 0, the call
// cannot be retried.
func (s *testNode) doCharged(window int64, args ...string) (call *command.Call, reply string) {
	account := &command.Account{Window: window}
	if window < budget.Unlimited {
		account.ForwardLimit = window
	}
	account.Init(budget.New(1, func() uint64 { return 1 }), budget.Replies)
	call = s.newCall(args...)
	call.Charge(account, window > 0)
	return call, s.submit(call)
}

func TestOversizedRemoteRepliesAreDeferred(t *testing.T) {
	t.Parallel()
	const mib, partitions = 1 << 20, 4
	nodes := startCluster(t, 2, partitions, 1)
	value := strings.Repeat("v", mib)
	var keys []string
	for p := range uint32(partitions) {
		keys = append(keys, keyOf(p, partitions))
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", keys[p], value))
	}
	mget := func(times int) (args []string) {
		for range times {
			args = append(args, keys...)
		}
		return append([]string{"MGET"}, args...)
	}

	for _, s := range nodes { // one of them forwards it
		call, reply := s.doCharged(mib/2, "GET", keys[0])
		size, _, deferred := call.Deferred()
		require.True(t, deferred)
		require.EqualValues(t, len(bulk(value)), size)
		require.Regexp(t, "^-OOM", reply)

		_, reply = s.doCharged(2*mib, "GET", keys[0])
		require.True(t, reply == bulk(value))
	}

	s := nodes[0]
	_, reply := s.doCharged(budget.Unlimited, mget(1)...)
	require.True(t, reply == "*4\r\n"+strings.Repeat(bulk(value), 4))
	call, _ := s.doCharged(budget.Unlimited, mget(50)...)
	size, need, deferred := call.Deferred()
	require.True(t, deferred)
	require.InDelta(t, 200*mib, size, mib, "the size is summed over all partitions")
	require.Equal(t, 2*size, need)

	commands := [][]string{{"INCR", "n"}}
	for _, key := range mget(10)[1:] {
		commands = append(commands, []string{"GET", key})
	}
	_, reply = s.doCharged(0, multi(append(commands, []string{"INCR", "n"})...)...)
	elements, _ := command.Elements([]byte(reply))
	require.Len(t, elements, 42)
	require.Less(t, len(reply), 18*mib)
	require.Contains(t, reply, "\r\n-OOM not enough memory for this reply")
	require.Equal(t, ":2\r\n", string(elements[41]))

	for _, s := range nodes {
		require.Eventually(t, func() bool { return s.node.Budget().Used() == 0 }, testTimeout, time.Millisecond)
	}
}
