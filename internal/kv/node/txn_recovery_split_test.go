package node

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// A node that has since failed has locked both halves of a split partition, as for SWAPDB or FLUSHALL.
func TestRecoveryUnlocksPartitionsThatHaveSplit(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	s := nodes[0]
	split(t, 0, s)
	locks := twophase.NewLockSet([]byte("12345678"), 0, "failed")
	for p := range uint32(2) {
		r := locks.Lock(p, [][]byte{s.node.router.Keys().PartitionLockKey(p)}, twophase.NewCheck(0), true)
		c := command.NewCall(r.Spec, r.Args, 2)
		s.node.router.Route(&replica.Request{Call: c, Partition: p, Deadline: s.node.clock.Monotonic() + testTimeout.Nanoseconds()})
		reply := c.Wait()
		require.Equal(t, twophase.OK, twophase.Decode(reply).Status, "%q", reply)
	}
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, time.Millisecond)
	require.Equal(t, "+OK\r\n", s.do("MSET", keyOf(0, 2), "v", keyOf(1, 2), "v"))
}

// The coordinator has not noticed the split when it asks the parent for a second key. Recovery does not run, because the clock is stopped.
func TestLocksAreReleasedAfterARequestForAKeyThatHasMoved(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 1)[0]
	stays, moves := keyOf(0, 2), keyOf(1, 2)
	first := make(chan *replica.Request, 1)
	var paused atomic.Bool
	c := s.coordinate(intercepting(func(req *replica.Request) bool {
		isFirst := req.Call.Spec.Step == command.StepLock && !paused.Swap(true)
		if isFirst {
			first <- req
		}
		return isFirst
	}), scriptArgs("ringkv.run", "return redis.call('INCR', KEYS[1]) > 1 and redis.call('INCR', KEYS[2])", stays, moves)...)
	lock := <-first
	split(t, 0, s)
	require.Equal(t, "+OK\r\n", s.do("SET", stays, "1"))
	s.node.router.Route(lock)
	require.Equal(t, ":1\r\n", fixture.Reply(t, c))
}
