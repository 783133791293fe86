package coordinator_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// canSplit is the first format that supports splits.
const canSplit = 4

func TestStoryGrowsFromThreeToNine(t *testing.T) {
	s := newStory(t, coordinator.Spec{Partitions: coordinator.EvenPartitions(3, 3), VirtualNodes: 32, MaxConcurrentMoves: 16})
	s.c.Format = canSplit
	s.section("three nodes in three zones")
	s.setSpec(3, makeSlots(3, "a", "b", "c")...)
	s.converge()
	s.section("scale to nine nodes (map distribution is omitted)")
	s.setSpec(3, makeSlots(9, "a", "b", "c")...)
	for s.last.Health.Partitions < 64 || s.last.Progress.Splits > 0 {
		s.pass()
	}
	s.summarize()
	s.section("copies move (left out)")
	logf := s.logf
	s.logf = nil
	s.runUntilConverged(500)
	s.logf = logf
	s.summarize()
	s.section("some calm time later")
	s.balanceLeaders()
	s.lines = slices.DeleteFunc(s.lines, func(line string) bool { return strings.Contains(line, "apply map revision") })
}

func TestSplitsSurviveCoordinatorCrashes(t *testing.T) {
	for crash := range 60 {
		w := newHarness(t, coordinator.Spec{Partitions: 8, VirtualNodes: 32})
		w.c.Format = canSplit
		w.setSpec(2, makeSlots(2)...)
		w.runUntilConverged(20)
		w.setSpec(2, makeSlots(3)...)
		w.crashIn, w.crashBefore = crash/2, crash%2 == 0
		w.runUntilConverged(200)
		w.requireConverged()
		require.Equal(t, 16, w.last.Health.Partitions, "crash %d", crash)
	}
}

// TestNodeCatchesUpAfterMissedSplit checks that the node creates its replica of the child from the log, or is given a
// new replica if a snapshot skipped the split.
func TestNodeCatchesUpAfterMissedSplit(t *testing.T) {
	for name, written := range map[string]uint64{"log": 10, "snapshot": 5000} {
		t.Run(name, func(t *testing.T) {
			w := newHarness(t, coordinator.Spec{Partitions: 8, VirtualNodes: 32})
			w.setSpec(3, makeSlots(3)...)
			w.runUntilConverged(20)
			w.spec.Partitions = 16
			w.co.SetSpec(w.spec)
			for _, slot := range w.spec.MemberSlots {
				w.c.SetVersion(slot.Name, canSplit, 0)
			}
			splits := 0
			for splits == 0 {
				r, err := w.co.Tick(t.Context())
				require.NoError(t, err)
				for _, done := range r.Done {
					if done.Step.Split != nil {
						splits++
					}
				}
				if splits > 0 {
					w.c.Stop("n2")
				}
				w.c.Step()
			}
			w.c.Write(written, 1000)
			for range 5 {
				require.True(t, w.pass().Health.AllAvailable())
			}
			require.Equal(t, 8+splits, w.last.Health.Partitions, "no further splits while a node is down")
			w.c.Start("n2")
			w.runUntilConverged(200)
			w.requireConverged()
			require.Equal(t, 16, w.last.Health.Partitions)
			if name == "log" {
				splits = 0
			}
			require.Equal(t, splits, w.c.Created(), "replicas created")
		})
	}
}

func TestThreeNodesGrowToThreeHundred(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 16, VirtualNodes: 32, MaxConcurrentMoves: 4096})
	w.c.Format = canSplit
	for _, nodes := range []int{3, 300} {
		w.setSpec(2, makeSlots(nodes, "a", "b", "c")...)
		w.runUntilConverged(1000)
		w.requireConverged()
		require.Equal(t, coordinator.EvenPartitions(nodes, 2), w.last.Health.Partitions)
		share := 2 * float64(w.last.Health.Partitions) / float64(nodes)
		for _, m := range w.last.Members {
			require.InEpsilon(t, share, m.Replicas, 0.15, m.Name)
		}
		t.Logf("%d nodes: %d partitions, %d replicas created", nodes, w.last.Health.Partitions, w.c.Created())
	}
}

func TestLargePartitionsSplitUnlessDataIsInOneSlot(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 16, VirtualNodes: 32})
	w.c.Format = canSplit
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(20)
	w.c.Write(1, 3<<30)
	w.runUntilConverged(100)
	require.Equal(t, 64, w.last.Health.Partitions, "partitions are split down to 768 MiB each")

	for range 20 { // all of partition 5's data is in one slot
		w.c.SetBytes(5, 3<<30)
		w.c.SetBytes(64, 0)
		w.pass()
	}
	require.Equal(t, 65, w.last.Health.Partitions, "a partition with all data in one slot is split only once")
}

func TestHotPartitionsSplitUnlessOneKeyIsHot(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 16, VirtualNodes: 32})
	w.c.Format = canSplit
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(20)
	const inPartition = cluster.HeatRanges / 16
	use := func(firstBucket, buckets int, rate uint32) { // other buckets get a baseline load
		for i := range 3 {
			load := make([]uint32, cluster.HeatRanges)
			for at := range load {
				if load[at] = 40; at >= firstBucket && at < firstBucket+buckets {
					load[at] = rate / uint32(3*buckets)
				}
			}
			w.c.SetLoad(makeSlots(3)[i].Name, load)
		}
	}
	use(5*inPartition, 1, 200_000)
	w.runUntilConverged(20)
	require.Equal(t, 16, w.last.Health.Partitions, "splitting does not help a single hot key")
	use(5*inPartition, inPartition, 9000)
	w.runUntilConverged(20)
	require.Equal(t, 16, w.last.Health.Partitions, "the load is too low to justify a split")

	use(5*inPartition, inPartition, 100_000)
	r := w.pass()
	require.Contains(t, r.Progress.Splitting+strings.Join(r.Notes, "\n"), "their load is more than 3 times the average")
	w.runUntilConverged(100)
	require.Equal(t, 16+7, w.last.Health.Partitions, "the hot partition is split into eight")
}

// TestBusyPartitionIsSplit starts with one partition, the default for three nodes with three replicas.
func TestBusyPartitionIsSplit(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: coordinator.EvenPartitions(3, 3), VirtualNodes: 32})
	w.c.Format = canSplit
	w.setSpec(3, makeSlots(3)...)
	for _, step := range []struct {
		rate       uint32 // key accesses per second on each node
		partitions int
	}{{15_000, 1}, {20_000, 2}, {40_000, 4}, {10_000, 4}, {10_000_000, 16}} {
		load := slices.Repeat([]uint32{step.rate / cluster.HeatRanges}, cluster.HeatRanges)
		for _, slot := range w.spec.MemberSlots {
			w.c.SetLoad(slot.Name, load)
		}
		w.runUntilConverged(100)
		w.requireConverged()
		require.Equal(t, step.partitions, w.last.Health.Partitions, "%d keys per second", 3*step.rate)
	}
}

func TestSplitPreconditions(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 8, VirtualNodes: 32})
	w.c.Format = canSplit - 1
	w.setSpec(2, makeSlots(3)...)
	stays := func(why string) {
		t.Helper()
		for range 10 {
			w.pass()
		}
		require.True(t, w.last.Converged)
		require.Equal(t, 8, w.last.Health.Partitions)
		require.Contains(t, strings.Join(w.last.Notes, "\n"), why)
	}
	w.c.SetVersion("n0", canSplit, 0)
	w.c.SetVersion("n1", canSplit, 0)
	stays("") // n2 runs an older version
	w.c.SetVersion("n2", canSplit, 0)
	w.spec.Paused = true
	w.co.SetSpec(w.spec)
	stays("8 of 8 partitions need to be split: 3 nodes need 16 partitions for an even load; delayed because rebalancing is paused")
	w.spec.Paused = false
	w.co.SetSpec(w.spec)
	w.runUntilConverged(100)
	require.Equal(t, 16, w.last.Health.Partitions)

	w.spec.Partitions = 32
	w.co.SetSpec(w.spec)
	w.runUntilConverged(100)
	require.Equal(t, 32, w.last.Health.Partitions, "the spec requests more partitions")
	w.spec.Partitions = 4
	w.co.SetSpec(w.spec)
	require.Empty(t, w.runUntilConverged(10).Blocked)
	require.Equal(t, 32, w.last.Health.Partitions, "the partition count never decreases")
}

func TestInitialPartitionCount(t *testing.T) {
	for _, c := range []struct{ nodes, copies, format, partitions int }{
		{3, 3, canSplit, 1}, {1, 1, canSplit, 1}, {3, 2, canSplit, 16}, {9, 3, canSplit, 64}, {3, 3, canSplit - 1, 64},
	} {
		w := newHarness(t, coordinator.Spec{VirtualNodes: 32})
		w.c.Format = c.format
		w.setSpec(c.copies, makeSlots(c.nodes)...)
		w.runUntilConverged(20)
		w.requireConverged()
		require.Equal(t, c.partitions, w.last.Health.Partitions, "%+v", c)
	}
	require.Equal(t, 16, coordinator.InitialPartitions(3, 3, true), "a restore uses several partitions to load in parallel")
}
