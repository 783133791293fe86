package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestStandbyFollowsAResetOfTheTime(t *testing.T) {
	t.Parallel()
	for name, missesIt := range map[string]bool{"in the log": false, "in a new copy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testResetOfTheTime(t, missesIt)
		})
	}
}

func testResetOfTheTime(t *testing.T, missesIt bool) {
	clock := new(nodetest.Clock)
	east := newSite(t, 1, cluster.BackupLocation{}, withVolume(24<<20), func(n *nodetest.Node) { n.Options.Clock = clock }).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}).createStandby(east.direct())
	for _, skew := range []time.Duration{time.Hour, 0} {
		east.stop()
		clock.SetSkew(skew)
		east.start()
		fixture.WaitFor(t, "a write", func() bool { return east.do("SET", "session", "1", "EX", "600") == "+OK\r\n" })
	}
	isAhead := func() bool { return west.nodes[0].Node.Time().Status().LogAhead() > 0 }
	fixture.WaitFor(t, "the standby to get the wrong time", isAhead)

	if missesIt {
		west.stop()
	}
	fixture.WaitFor(t, "a reset", func() bool {
		return east.nodes[0].Node.Time().ResetTime(t.Context(), cluster.ResetTime{ClusterID: east.id()}) == nil
	})
	if missesIt {
		east.loseLog()
		west.start()
	}
	west.act(cluster.ActionWait, 0)
	west.requireIdentical()
	require.False(t, isAhead())
	west.act(cluster.ActionSwitchover, 2)
	require.Equal(t, "+OK\r\n", west.do("SET", "lock", "1", "PX", "20"))
	fixture.WaitFor(t, "the lock to expire", func() bool { return west.do("EXISTS", "lock") == ":0\r\n" })
	require.Equal(t, ":1\r\n", west.do("EXISTS", "session"))
}

// A single node cannot tell that its clock is wrong.
func TestWrongClockOfAStandbyDoesNoLastingHarm(t *testing.T) {
	t.Parallel()
	const partitions, year = 4, 365 * 24 * time.Hour
	location, clock := newBucket(t), new(nodetest.Clock)
	east := newSite(t, 1, location).createPrimary(partitions)
	sessions := []string{"EXISTS"}
	for p := range uint32(partitions) {
		sessions = append(sessions, nodetest.KeyOf(p, partitions))
		require.Equal(t, "+OK\r\n", east.do("SET", sessions[p+1], "1", "EX", "600"))
	}
	west := newSite(t, 1, cluster.BackupLocation{}, func(n *nodetest.Node) { n.Options.Clock = clock })
	west.createStandby(cluster.Follow{Location: location}).act(cluster.ActionWait, 0)
	for _, skew := range []time.Duration{-year, year, 0} {
		west.stop()
		clock.SetSkew(skew)
		west.start()
		west.act(cluster.ActionWait, 0) // the primary answers only if it takes the standby's report
	}
	east.stop()
	west.act(cluster.ActionFailover, 2)
	require.Equal(t, ":4\r\n", west.do(sessions...))
	require.Equal(t, "+OK\r\n", west.do("SET", "lock", "1", "PX", "20"))
	fixture.WaitFor(t, "the lock to expire", func() bool { return west.do("EXISTS", "lock") == ":0\r\n" })
}
