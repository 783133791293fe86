package standby_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// failWhile makes the steps with a prefix fail for as long as fails returns true.
func (s *site) failWhile(prefix string, fails func() bool) {
	s.crashAt.Store(new(func(step string) error {
		if strings.HasPrefix(step, prefix) && fails() {
			return errors.New("injected failure")
		}
		return nil
	}))
}

func (s *site) setPromote(timeline uint64, action cluster.StandbyAction) {
	want := cluster.Promotion{Timeline: timeline, Action: action}
	s.change(func(spec *coordinator.Spec) { spec.Settings.Promote = want })
	fixture.WaitFor(s.t, "the setting", func() bool { return s.nodes[0].Node.Role().Map().Settings.Promote == want })
}

func (s *site) awaitRole(role cluster.ClusterRole) {
	s.t.Helper()
	s.awaitStatus("the role "+string(role), func(status *cluster.StandbyStatus) bool { return status.Role == role })
}

func TestLoweredMaxLossCoversTheLeasesBeforeIt(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	east.setMaxLoss(3600)
	west.awaitStatus("the lease", func(s *cluster.StandbyStatus) bool { return s.MaxLossSeconds == 3600 })
	east.setMaxLoss(3)
	require.Greater(t, west.act(cluster.ActionWait, 0).Status.MaxLossSeconds, 3000)
}

// interruptSwitchover makes east hand over, without west learning of that.
func interruptSwitchover(east, west *site) {
	var handedOver atomic.Bool
	east.crashAt.Store(new(func(step string) error {
		if handedOver.CompareAndSwap(false, step == "record handedOver"); handedOver.Load() && step == "point 0" {
			return errors.New("the last point does not arrive")
		}
		return nil
	}))
	west.setPromote(2, cluster.ActionSwitchover)
	east.awaitRole(cluster.Standby)
}

func bucketPair(t *testing.T, nodes, partitions int) (east, west *site) {
	location := newBucket(t)
	return newSite(t, nodes, location).createPrimary(partitions), newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
}

func TestStandbyLearnsThroughTheBucketThatItsPrimaryHasReopened(t *testing.T) {
	t.Parallel()
	east, west := bucketPair(t, 1, 1)
	interruptSwitchover(east, west)
	west.stop()
	east.act(cluster.ActionFailover, 2)
	west.start()
	west.awaitRole(cluster.Superseded)
}

func TestTimeAsTheStandbyIsNoDamageToTheArchivedLog(t *testing.T) {
	t.Parallel()
	east, west := bucketPair(t, 2, 4)
	west.act(cluster.ActionSwitchover, 2)
	west.write("SET", "k", "v")
	east.act(cluster.ActionSwitchover, 3)
	east.write("SET", "k", "w")
	b, err := openBucket(east.spec.Settings.Backups.Location)
	require.NoError(t, err)
	var backups []cluster.Backup
	fixture.WaitFor(t, "a backup and its log in the new timeline", func() bool {
		backups, err = backup.List(t.Context(), b, east.id())
		return err == nil && len(backups) > 1 && backups[0].RestorableTo > backups[0].Taken
	})
	for _, b := range backups {
		require.Empty(t, b.LogDamage, b.Name)
	}
}

func TestFailoversOnBothSidesOfASwitchoverLeaveOnePrimary(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	interruptSwitchover(east, west)
	east.stopFollowing()
	west.stopFollowing()
	for _, s := range []*site{east, west} {
		require.True(t, s.act(cluster.ActionFailover, 2).Failover)
	}
	east.setFollow(west.direct())
	west.setFollow(east.direct())
	east.awaitRole(cluster.Superseded)
	require.Equal(t, "+OK\r\n", west.do("SET", "k", "v"))
}

func TestSharedRequestForASwitchoverIsNotReversed(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	var attempts atomic.Int32
	west.failWhile("record promoting", func() bool { return attempts.Add(1) <= 2 }) // so that east has the time to see its setting
	east.setPromote(2, cluster.ActionSwitchover)
	west.setPromote(2, cluster.ActionSwitchover)
	east.awaitStatus("the new timeline", func(s *cluster.StandbyStatus) bool { return s.Timeline > 1 })
	for range 3 {
		require.EqualValues(t, 2, east.act(cluster.ActionWait, 0).Status.Timeline)
	}
}

func TestFailoverRetriesAndThenReportsWhatItCouldNotApply(t *testing.T) {
	t.Parallel()
	for name, failures := range map[string]int32{"transient": 1, "lasting": 1000} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			east, west := directPair(t, 1, 1)
			west.act(cluster.ActionWait, 0)
			var attempts, points atomic.Int32
			var isFailingOver atomic.Bool
			west.failWhile("stage", func() bool { return !isFailingOver.Load() || attempts.Add(1) <= failures })
			east.write("SET", "k", "v")
			east.failWhile("point", func() bool { points.Add(1); return false })
			fixture.WaitFor(t, "a point after the write", func() bool { return points.Load() > 2 })
			isFailingOver.Store(true)
			if name == "lasting" {
				west.requireRefusal(cluster.ActionFailover, 2, "--accept-loss")
				require.Contains(t, west.acceptLoss(), "injected failure")
			} else {
				west.promote(cluster.ActionFailover, 2)
				require.Equal(t, nodetest.Bulk("v"), west.do("GET", "k"))
			}
		})
	}
}

func TestRestartedPrimaryKeepsItsLogForADirectStandby(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	resize := func(partitions int) {
		east.change(func(spec *coordinator.Spec) { spec.Partitions = partitions })
		east.awaitPartitions(partitions)
	}
	resize(2)
	west.act(cluster.ActionWait, 0)
	west.stop()
	east.write("SET", nodetest.KeyOf(1, 2), "v")
	east.stop()
	east.start()
	resize(1)
	require.ErrorContains(t, east.nodes[0].Node.Role().AwaitRelease(t.Context(), 1), "the standby is still reading")
	west.start()
	west.requireIdentical()
}

// A frozen child prevents consistent points, and so the renewal of the lease. After a failover, it would hide its lost writes.
func TestMergesContinueWhileWritesAreRefused(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	requireCopyPasses := func(refusal string) {
		fixture.WaitFor(t, refusal, func() bool { return strings.HasPrefix(east.do("SET", "k", "v"), refusal) })
		spec, args := (&command.CopyRequest{Step: command.CopyQuery}).Command(false)
		reply, err := east.nodes[0].Node.Role().Execute(t.Context(), 0, command.NewCall(spec, args, 2))
		require.NoError(t, err)
		require.NotRegexp(t, "^-", string(reply))
	}
	east.setMaxLoss(1)
	west.awaitStatus("the lease", func(s *cluster.StandbyStatus) bool { return s.MaxLossSeconds == 1 })
	west.stop()
	requireCopyPasses("-NOREPLICAS")
	west.start()
	west.act(cluster.ActionFailover, 2)
	west.awaitStatus("the fence", func(s *cluster.StandbyStatus) bool { return s.PeerRole == cluster.Superseded })
	requireCopyPasses("-READONLY")
}

// skippingClock is the system's clock plus an offset.
type skippingClock struct {
	start  time.Time
	offset atomic.Int64
}

func (c *skippingClock) Monotonic() int64  { return int64(time.Since(c.start)) + c.offset.Load() }
func (c *skippingClock) WallMillis() int64 { return time.Now().UnixMilli() }

func TestFormerPrimaryServesNothingHoweverSlowlyItsNodesReturn(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 2, 1)
	east.write("SET", "k", "old")
	west.act(cluster.ActionWait, 0)
	east.stop()
	west.act(cluster.ActionFailover, 2)

	first, clock := east.nodes[0], &skippingClock{start: time.Now()}
	first.Options.Clock = clock
	first.Start()
	fixture.WaitFor(t, "the log to be applied", first.Node.Role().IsChecking)
	clock.offset.Store(int64(time.Minute))
	first.Node.Role().SetMap(first.Node.Role().Map())
	require.True(t, first.Node.Role().IsChecking(), "it has had no quorum to check with")

	east.nodes[1].Start()
	fixture.WaitFor(t, "the fence", func() bool {
		for _, n := range east.nodes {
			require.Regexp(t, "^-", n.Do("GET", "k"))
			require.Regexp(t, "^-", n.Do("SET", "k", "late"))
		}
		return first.Node.Role().IsSuperseded()
	})
}
