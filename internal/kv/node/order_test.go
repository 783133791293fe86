package node

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// TestPipelinedWritesKeepTheirOrderWhileLeadersChange repeatedly sends a batch of writes to one key while leadership
// moves between nodes. The last write must win.
func TestPipelinedWritesKeepTheirOrderWhileLeadersChange(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	changes := startLeaderChurn(nodes, 1)
	for round := 0; changes.shouldContinue(); round++ {
		s := nodes[round%3]
		spec := catalog.Commands.Lookup([]byte("SET"))
		var calls []*command.Call
		for i := range 8 {
			calls = append(calls, command.NewCall(spec, [][]byte{[]byte("SET"), []byte("k"), fmt.Appendf(nil, "%d-%d", round, i)}, 2))
		}
		s.node.Submit(calls)
		for i, c := range calls {
			require.Equal(t, "+OK\r\n", string(c.Wait()), "round %d, write %d", round, i)
		}
		require.Equal(t, bulk(fmt.Sprintf("%d-7", round)), s.do("GET", "k"))
	}
	changes.end()
	require.Positive(t, changes.n.Load(), "the test needs at least one leader change")
}
