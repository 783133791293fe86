package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Writes in flight to a failed leader are resent to its successor and applied exactly once.
func TestForwardedWritesApplyOnceAcrossFailover(t *testing.T) {
	const writes = 400
	nodes := startLatestCluster(t, 3, 1, 3)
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
