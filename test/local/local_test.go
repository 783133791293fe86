package local

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// maxPause only detects hangs, because the tests of all packages share the machine. The end-to-end suite enforces the
// 2s guarantee for the loss of one node.
const maxPause = 15 * time.Second

func TestEveryNodeServesEveryKey(t *testing.T) {
	t.Parallel()
	c := start(t)
	require.Len(t, c.nodes, 3)
	for i, n := range c.nodes {
		require.Equal(t, net.JoinHostPort("127.0.0.1", strconv.Itoa(c.port+10*i)), n.RESP)
		require.NoError(t, syscall.Kill(n.PID, 0))
	}
	ctx := t.Context()
	for i := range 100 {
		key, value := fmt.Sprintf("key-%d", i), fmt.Sprintf("value-%d", i)
		writer := c.redis(c.nodes[i%3].RESP)
		require.NoError(t, writer.Set(ctx, key, value, 0).Err())
		for _, n := range c.nodes {
			got, err := c.redis(n.RESP).Get(ctx, key).Result()
			require.NoError(t, err)
			require.Equal(t, value, got)
		}
	}
	require.ErrorIs(t, c.redis(c.nodes[0].RESP).Get(ctx, "none").Err(), redis.Nil)
	// Followers apply committed entries slightly after the leader.
	c.await("three replicas of every key are counted on three nodes", func(s localcluster.Status) bool {
		return s.Keys == 100 && !slices.ContainsFunc(s.Nodes, func(n localcluster.Node) bool { return n.Keys != 100 })
	})
	require.Contains(t, c.mustKvctl("stats"), "replication factor  3")
	c.stop()
}

func TestKilledNodeRestartsWithoutDataLoss(t *testing.T) {
	t.Parallel()
	c := start(t)
	l, end := c.withLoad()
	for i, n := range c.status().Nodes {
		l.Phase("kill " + n.Name)
		require.NoError(t, syscall.Kill(n.PID, syscall.SIGKILL))
		c.await(n.Name+" has restarted", func(s localcluster.Status) bool { return s.Nodes[i].Restarts == 1 && s.Nodes[i].Up && s.Ready() })
	}
	stats := end()
	for _, p := range stats.Phases {
		t.Logf("%s: longest pause %+v", p.Name, p.LongestPause())
		require.Less(t, p.LongestPause().Millis.Duration(), maxPause, p.Name)
	}
	c.stop()
}

func TestClusterServesWhileNodeStaysDown(t *testing.T) {
	t.Parallel()
	c := start(t, "--no-restart", "--kvnode", kvctl()) // the kvctl binary can also run as a node
	l, end := c.withLoad()
	victim := c.status().Nodes[0]
	require.NoError(t, syscall.Kill(victim.PID, syscall.SIGKILL))
	c.await("the node is down", func(s localcluster.Status) bool { return s.Nodes[0].PID == 0 && !s.Nodes[0].Up })
	before := l.Stats().Total.Writes.Succeeded
	require.Eventually(t, func() bool { return l.Stats().Total.Writes.Succeeded > before+500 }, waitTimeout, 10*time.Millisecond)
	end()
	require.Zero(t, c.status().Nodes[0].Restarts)
	require.Contains(t, c.mustKvctl("show"), "DOWN")
	c.stop()
}

func TestRestartedClusterKeepsData(t *testing.T) {
	t.Parallel()
	c := start(t)
	l, end := c.withLoad()
	end()
	c.stop()
	_, err := c.kvctl("show")
	require.Error(t, err, "no cluster is running")
	c.start()
	c.verify(l)
	c.stop()
}

func TestAllProcessesKilledAtOnceLoseNothing(t *testing.T) {
	t.Parallel()
	c := start(t)
	l, end := c.withLoad()
	before := l.Stats().Total.Writes.Succeeded
	require.Eventually(t, func() bool { return l.Stats().Total.Writes.Succeeded > before+500 }, waitTimeout, 10*time.Millisecond)
	c.kill()
	c.start()
	end()
	c.stop()
}

func TestClusterGrowsAndShrinksUnderLoad(t *testing.T) {
	t.Parallel()
	c := start(t)
	l, end := c.withLoad()

	l.Phase("addnode")
	c.mustKvctl("addnode", "n4")
	s := c.awaitReady()
	require.Len(t, s.Nodes, 4)
	require.NotZero(t, s.Node("n4").Replicas)

	l.Phase("setreplica")
	c.mustKvctl("setreplica", "2")
	s = c.awaitReady()
	replicas := 0
	for _, n := range s.Nodes {
		replicas += n.Replicas
	}
	require.Equal(t, 2*c.status().Partitions, replicas)

	l.Phase("removenode")
	gone := *s.Node("n1")
	require.Contains(t, c.mustKvctl("removenode", "n1"), "3 nodes")
	s = c.awaitReady()
	require.Nil(t, s.Node("n1"))
	require.ErrorIs(t, syscall.Kill(gone.PID, 0), syscall.ESRCH)
	require.NoDirExists(t, c.dir+"/n1")

	for _, p := range end().Phases {
		t.Logf("%s: longest pause %+v", p.Name, p.LongestPause())
		require.Less(t, p.LongestPause().Millis.Duration(), maxPause, p.Name)
	}

	for _, bad := range [][]string{
		{"addnode", "n4"}, {"addnode", "../x"}, {"removenode", "n1"}, {"setreplica", "9"}, {"setreplica", "0"}, {"setreplica", "two"},
	} {
		out, err := c.kvctl(bad...)
		require.Error(t, err, "%v: %s", bad, out)
	}

	// On restart, the saved configuration takes precedence over the flags.
	c.stop()
	c.start()
	s = c.status()
	require.Equal(t, 2, s.ReplicationFactor)
	require.Len(t, s.Nodes, 3)
	c.verify(l)
	c.stop()
}
