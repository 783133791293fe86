package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Writes in flight to a failed leader are resent to its successor and applied exactly once.
func TestForwardedWritesApplyOnceAcrossFailover(t *testing.T) {
	const writes = 400
	nodes := startCluster(t, 3, 1, 3)
	leader := leaderOf(t, 0, nodes...)
	others := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool { return s == leader })
	var calls []*command.Call
	var stopping sync.WaitGroup
	defer stopping.Wait()
	for i := range writes {
		s := others[i%2]
		c := s.newCall("RPUSH", fmt.Sprintf("of %s", s.name), fmt.Sprint(i))
		c.Client = new(command.Client)
		s.node.Submit([]*command.Call{c})
		if calls = append(calls, c); i == writes/2 {
			calls[i/4].Wait() // leaves a mix of acknowledged, executed and unexecuted writes
			stopping.Go(leader.stop)
		}
	}
	for i, c := range calls {
		require.Equal(t, fmt.Sprintf(":%d\r\n", i/2+1), string(c.Wait()), "write %d", i)
	}
	for i, s := range others {
		var all strings.Builder
		for j := i; j < writes; j += 2 {
			all.WriteString(bulk(fmt.Sprint(j)))
		}
		require.Equal(t, fmt.Sprintf("*%d\r\n%s", writes/2, all.String()), s.do("LRANGE", "of "+s.name, "0", "-1"))
	}
}

func TestResentWritesKeepToTheMemoryLimit(t *testing.T) {
	t.Parallel()
	const limit = 24 * mib
	nodes := startLimited(t, 3, 1, limit)
	s := waitForLeader(t, nodes, 0)
	lost, _ := s.node.replica(0).Leadership()
	successor := nodes[(slices.Index(nodes, s)+1)%3]
	makeLeader(t, nodes, successor, 0)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	deadline := s.node.clock.Monotonic() + testTimeout.Nanoseconds()
	var replies []string
	for id := range uint64(4) {
		req := &replica.Request{Call: s.newCall("SETRANGE", fmt.Sprint(id), fmt.Sprint(10*mib), "x"), Deadline: deadline}
		req.MarkForwarded(lost.Term, id+1, s.node.clock)
		s.node.router.OnLost(peer.Call{To: "another", State: req})
		replies = append(replies, string(req.Call.Wait()[:4]))
	}
	require.Equal(t, []string{":104", ":104", "-OOM", "-OOM"}, replies)
	requireWithinLimit(t, nodes, 0)
}
