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
