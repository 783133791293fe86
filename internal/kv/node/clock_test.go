package node

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// stoppableClock follows the system's clock until it is stopped.
type stoppableClock struct {
	base      time.Time
	stoppedAt atomic.Int64
}

func (c *stoppableClock) Monotonic() int64 {
	now := int64(time.Since(c.base))
	if at := c.stoppedAt.Load(); at != 0 {
		return at
	}
	return now
}

func (c *stoppableClock) WallMillis() int64 {
	return c.base.Add(time.Duration(c.Monotonic())).UnixMilli()
}

// startClusterWithStoppedClock starts a cluster with one replica per partition, and stops its clocks. However slow the machine is, no call
// times out and recovery takes no lock away.
func startClusterWithStoppedClock(t testing.TB, nodeCount, partitions int) []*testNode {
	nodes := startStoppableCluster(t, nodeCount, partitions)
	stopClocks(nodes)
	return nodes
}

// startStoppableCluster is like startStoppedCluster, but leaves the clocks running.
func startStoppableCluster(t testing.TB, nodeCount, partitions int) []*testNode {
	nodes := startCluster(t, nodeCount, partitions, 1, func(s *testNode) { s.clock = &stoppableClock{base: time.Now()} })
	for _, s := range nodes {
		for p := range partitions { // each leader is serving, and known to the node
			s.do("EXISTS", keyOf(uint32(p), partitions))
		}
	}
	return nodes
}

func stopClocks(nodes []*testNode) {
	for _, s := range nodes {
		s.clock.(*stoppableClock).stoppedAt.Store(s.clock.Monotonic())
	}
}

// advance moves the stopped clock of a node forward.
func (s *testNode) advance(d time.Duration) { s.clock.(*stoppableClock).stoppedAt.Add(int64(d)) }

func TestShardTicksAgainAfterItsClockHasStoodStill(t *testing.T) {
	t.Parallel()
	s, key := startClusterWithStoppedClock(t, 1, 2)[0], keyOf(1, 2)
	_, held := s.requestLock(key, 20)
	held.Wait()
	c := s.newCall("INCR", key)
	s.node.router.Start(c, s.node.clock.Monotonic()+time.Second.Nanoseconds())
	s.awaitParked(key)
	time.Sleep(4 * s.node.timing.Tick) // the shard's timer fires, but no tick is due
	s.advance(2 * time.Second)
	require.Equal(t, "-"+command.ErrLockTimeout+"\r\n", fixture.Reply(t, c))
}
