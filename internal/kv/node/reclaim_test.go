package node

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// After all its partitions have split, a shard must not reclaim their memory in one step. With ten million keys, that
// would block clients for half a minute.
func TestMemoryIsReclaimedIncrementally(t *testing.T) {
	t.Parallel()
	const partitions, keys, atOnce = 4, 40_000, 1000
	s := startCluster(t, 1, partitions, 1)[0]
	for i := 0; i < keys; i += atOnce {
		args := []string{"MSET"}
		for j := range atOnce {
			args = append(args, fmt.Sprint("key", i+j), "v")
		}
		require.Equal(t, "+OK\r\n", s.do(args...))
	}
	shard := s.node.replicas.shards[0]
	shard.do(func() {
		for _, r := range shard.inOrder {
			first := int(r.Partition()) * ring.Slots / partitions
			r.State().Split(ring.Range{First: first, End: first + ring.Slots/partitions}, &command.SplitRequest{Into: partitions})
		}
		turns := 0
		for left := true; left; turns++ {
			require.Less(t, turns, 10_000)
			shard.reclaim()
			left = false
			for _, r := range shard.inOrder {
				left = left || !r.State().IsPruned()
			}
		}
		require.Greater(t, turns, 2)
	})
}
