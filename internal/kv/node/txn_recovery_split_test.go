package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/command/twophase"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// A node that has since failed has locked both halves of a split partition, as for SWAPDB or FLUSHALL.
func TestRecoveryUnlocksPartitionsThatHaveSplit(t *testing.T) {
	t.Parallel()
	nodes := startTxnCluster(t, 1, 1, 1)
	s := nodes[0]
	split(t, 0, s)
	locks := twophase.NewLockSet([]byte("12345678"), 0, "failed")
	for p := range uint32(2) {
		r := locks.Lock(p, [][]byte{s.node.router.Keys().PartitionLockKey(p)}, twophase.NewCheck(0), true)
		c := command.NewCall(r.Spec, r.Args, 2)
		s.node.router.Route(&replica.Request{Call: c, Partition: p, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})
		reply := c.Wait()
		require.True(t, twophase.IsExecuted(reply), "%q", reply)
	}
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, time.Millisecond)
	require.Equal(t, "+OK\r\n", s.do("MSET", keyOf(0, 2), "v", keyOf(1, 2), "v"))
}
