package coordinator_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestSplitsSurviveCoordinatorCrashes(t *testing.T) {
	for crash := range 60 {
		w := newHarness(t, coordinator.Spec{Partitions: 8, VirtualNodes: 32})
		w.setSpec(2, makeSlots(2)...)
		w.runUntilConverged(20)
		w.spec.Partitions = 16
		w.setSpec(2, makeSlots(2)...)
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
	w := newHarness(t, coordinator.Spec{VirtualNodes: 32, MaxConcurrentMoves: 4096})
	for _, nodes := range []int{3, 300} {
		w.setSpec(2, makeSlots(nodes, "a", "b", "c")...)
		w.runUntilConverged(1000)
		w.requireConverged()
		w.requireShares(0.15)
		t.Logf("%d nodes: %d partitions, %d replicas created", nodes, w.last.Health.Partitions, w.c.Created())
	}
}

func TestLargePartitionsSplitUnlessDataIsInOneSlot(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 16, VirtualNodes: 32})
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(20)
	w.c.Write(1, 3*coordinator.DefaultLargePartition)
	w.runUntilConverged(100)
	require.Equal(t, 64, w.last.Health.Partitions, "partitions are halved twice")

	for range 20 { // all of partition 5's data is in one slot
		w.c.SetBytes(5, 3*coordinator.DefaultLargePartition)
		w.c.SetBytes(64, 0)
		w.pass()
	}
	require.Equal(t, 65, w.last.Health.Partitions, "a partition with all data in one slot is split only once")
}

func TestSplitPreconditions(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 8, VirtualNodes: 32})
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(20)
	w.spec.Paused, w.spec.Partitions = true, 16
	w.co.SetSpec(w.spec)
	w.wait(time.Second)
	require.True(t, w.last.Converged)
	require.Equal(t, 8, w.last.Health.Partitions)
	require.Contains(t, w.last.Notes,
		"8 of 8 partitions need to be split: at least 16 partitions are requested; delayed because rebalancing is paused")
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
	require.Equal(t, 32, w.last.Health.Partitions, "merges are delayed")
}

func TestInitialPartitionCount(t *testing.T) {
	for _, c := range []struct{ nodes, copies, partitions int }{{1, 1, 1}, {3, 3, 1}, {3, 2, 3}, {9, 3, 3}} {
		w := newHarness(t, coordinator.Spec{VirtualNodes: 32})
		w.setSpec(c.copies, makeSlots(c.nodes)...)
		w.runUntilConverged(20)
		w.requireConverged()
		require.Equal(t, c.partitions, w.last.Health.Partitions, "%+v", c)
	}
}
