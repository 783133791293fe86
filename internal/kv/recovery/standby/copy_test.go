package standby_test

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func withVolume(bytes int64) func(*nodetest.Node) {
	return func(n *nodetest.Node) {
		n.Options.FS.(*crashfs.FS).SetSize(bytes)
		n.Options.Log.RetainBytes = -1
	}
}

// inAnotherRegion gives each request to a node's HTTP port the round trip between two regions.
func inAnotherRegion(n *nodetest.Node) {
	n.WrapAPI = func(api http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(70 * time.Millisecond)
			api.ServeHTTP(w, r)
		})
	}
}

// loseLog writes until the primary's volume cannot keep the entries that a stopped standby needs.
func (s *site) loseLog() {
	role := s.nodes[0].Node.Role()
	before := role.Backlog().Dropped
	fixture.WaitFor(s.t, "the log to be dropped", func() bool {
		s.write("SET", "filler", noise(512<<10))
		return role.Backlog().Dropped > before+2<<20
	})
}

func (s *site) setPartitions(count int) {
	s.change(func(spec *coordinator.Spec) { spec.Partitions = count })
	s.awaitPartitions(count)
}

// failOnce makes the next step fail for which match is true, and reports whether that has happened.
func (s *site) failOnce(match func(step string) bool) (failed func() bool) {
	var done atomic.Bool
	s.crashAt.Store(new(func(step string) error {
		if match(step) && !done.Swap(true) {
			return errors.New(standbysteps.ErrOutdated)
		}
		return nil
	}))
	return done.Load
}

func TestStandbyTakesANewCopyAcrossSplitsAndMerges(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}, withVolume(24<<20), inAnotherRegion).createPrimary(1)
	east.setPartitions(2)
	east.write("MSET", "kept", "1", "deleted", "1")
	west := newSite(t, long.Pick(1, 3), cluster.BackupLocation{}).createStandby(east.direct())
	west.act(cluster.ActionWait, 0)
	west.stop()
	if long.Pick(false, true) {
		east.change(func(spec *coordinator.Spec) { spec.Databases, spec.ChangeDatabases = ring.Whole, true })
		fixture.WaitFor(t, "the layout", func() bool { return east.nodes[0].Node.Layout() == ring.Whole })
	}
	for _, partitions := range long.Pick([]int{4, 1, 2}, []int{8, 2, 4, 1, 4}) {
		east.setPartitions(partitions)
	}
	fillCollections(east)
	east.write("DEL", "deleted")
	east.loseLog()
	bank := startBank(t, east, west)

	interrupted := west.failOnce(func(step string) bool { return step == "apply 1" && west.reason() == cluster.StandbyCopying })
	west.start()
	west.act(cluster.ActionWait, 0)
	require.True(t, interrupted())
	bank.awaitProgress(t)
	west.requireIdentical()
	require.Equal(t, "*2\r\n$1\r\n1\r\n$-1\r\n", west.read("MGET", "kept", "deleted"))

	east.setPartitions(1) // it follows the log again
	west.requireIdentical()
	west.act(cluster.ActionSwitchover, 2)
	bank.requireAllOn(west)
}

func (s *site) reason() cluster.StandbyReason {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if result, err := s.try(cluster.ActionStatus, 0); err == nil {
		return result.Status.Reason
	}
	return ""
}

func TestStandbyCanBePromotedWhileItTakesACopy(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}, withVolume(24<<20)).createPrimary(1)
	east.write("SET", "key", "old")
	west := newSite(t, 1, cluster.BackupLocation{}).createStandby(east.direct())
	west.act(cluster.ActionWait, 0)
	west.stop()
	east.write("SET", "key", "new")
	east.loseLog()
	var stages atomic.Int32
	west.crashAt.Store(new(func(step string) error {
		if step == "stage 0" && stages.Add(1) > 2 {
			return errors.New("the rest of the copy does not arrive")
		}
		return nil
	}))
	west.start()
	west.awaitReason(cluster.StandbyCopying)
	fixture.WaitFor(t, "a part of the copy", func() bool { return stages.Load() > 2 })
	require.Equal(t, nodetest.Bulk("old"), west.read("GET", "key"))
	east.stop()
	west.act(cluster.ActionFailover, 2)
	require.Equal(t, nodetest.Bulk("old"), west.do("GET", "key"))
}

func TestStandbyWithoutSpaceForTwoCopiesGivesUpTheOldOne(t *testing.T) {
	t.Parallel()
	const keys = 36
	east := newSite(t, 1, cluster.BackupLocation{}, tiered(8<<20), withVolume(96<<20)).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}, tiered(8<<20), withVolume(48<<20)).createStandby(east.direct())
	west.act(cluster.ActionWait, 0)
	west.stop()
	for i := range keys {
		east.write("SET", fmt.Sprint("key", i), noise(512<<10))
	}
	east.loseLog()
	var applied atomic.Bool
	interrupted := west.failOnce(func(step string) bool {
		applied.CompareAndSwap(false, step == "apply 0" && west.reason() == cluster.StandbyCopying)
		if step != "stage 0" || !applied.Load() {
			return false
		}
		_, err := west.try(cluster.ActionFailover, 2)
		require.ErrorContains(t, err, "no consistent point")
		applied.Store(false)
		return true
	})
	west.start()
	fixture.WaitFor(t, "the interruption", interrupted)
	west.crashAt.Store(nil)
	west.requireIdentical()
}

func TestStandbyAsksForABackupIfTheArchiveHasAGap(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(2)
	west := newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionWait, 0)
	west.stop()
	east.write("SET", "key", "in the gap")
	flush := func() { fixture.WaitFor(t, "the archive", east.nodes[0].Node.Role().FlushArchive()) }
	flush()
	require.NoError(t, filepath.WalkDir(strings.TrimPrefix(location.URL, "file://"), func(name string, _ fs.DirEntry, _ error) error {
		if strings.HasSuffix(name, ".log") {
			return os.Remove(name)
		}
		return nil
	}))
	east.write("APPEND", "key", ", and after it")
	flush()
	west.start()
	west.requireIdentical()
}

func TestMajorityOfTheStandbyFollowsSplitsAndMerges(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	fillCollections(east)
	west := newSite(t, 3, cluster.BackupLocation{}).createStandby(east.direct())
	west.act(cluster.ActionWait, 0)
	down := west.nodes[1]
	down.Stop()
	for _, partitions := range []int{2, 1, 2} {
		east.setPartitions(partitions)
		east.write("INCR", "n")
		west.act(cluster.ActionWait, 0)
	}
	fixture.WaitFor(t, "the removal of the merged partition", func() bool {
		status, err := west.nodes[0].Node.Status(t.Context())
		return err == nil && len(status.Replicas) == 2
	})
	down.Start()
	fixture.WaitFor(t, "the node to catch up", func() bool {
		status, err := down.Node.Status(t.Context())
		running := 0
		for i := 0; err == nil && i < len(status.Replicas); i++ {
			if r := status.Replicas[i]; r.State == cluster.ReplicaRunning && r.Partition != 1 && r.Keys > 0 {
				running++
			}
		}
		return running == 2
	})
	west.nodes[2].Stop()
	west.requireIdentical()
}
