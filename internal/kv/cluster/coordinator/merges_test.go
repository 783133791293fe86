package coordinator_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
)

// grownCluster returns a cluster that started with one partition on three nodes, and has grown to four nodes.
func grownCluster(t *testing.T) *harness {
	w := newHarness(t, coordinator.Spec{Partitions: 1, VirtualNodes: 32, MaxConcurrentMoves: 16})
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(20)
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(300)
	require.Equal(t, 4, w.last.Health.Partitions)
	return w
}

// idle lets d pass between two passes, and then runs until the cluster has converged and stays that way.
func (h *harness) idle(d time.Duration) {
	h.pass()
	for range d / coordtest.StepTime {
		h.c.Step()
	}
	for before := -1; before != h.last.Health.Partitions; {
		before = h.last.Health.Partitions
		h.pass()
		h.runUntilConverged(100)
	}
}

func TestPartitionsMergeAfterScaleIn(t *testing.T) {
	w := grownCluster(t)
	w.idle(2 * coordinator.DefaultMergeDelay)
	require.Equal(t, 4, w.last.Health.Partitions, "four nodes need them")
	require.Empty(t, w.last.Merges)

	w.spec.Partitions = 2
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(300)
	w.idle(coordinator.DefaultMergeDelay / 2)
	require.Equal(t, 4, w.last.Health.Partitions, "the delay has not passed")
	require.Equal(t, "4 partitions where 1 would do for 3 nodes: they merge once they have been unnecessary for 30s", w.last.Merges)
	w.idle(coordinator.DefaultMergeDelay / 2)
	require.Equal(t, 2, w.last.Health.Partitions, "the spec is a floor")
	require.Contains(t, w.last.Merges, "at least 2 are requested")
	require.Contains(t, w.last.Merges, "--goal FewestPartitions")

	w.spec.Partitions = 0
	w.co.SetSpec(w.spec)
	w.idle(coordinator.DefaultMergeDelay)
	require.Equal(t, 1, w.last.Health.Partitions)
	w.requireConverged()
	for _, m := range w.last.Members {
		require.Equal(t, 1, m.Replicas, "the replicas of merged partitions on %s are deleted", m.Name)
	}

	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(300)
	require.Equal(t, 4, w.last.Health.Partitions, "merged partitions split again")
	w.requireConverged()
}

func TestWhatPreventsMerges(t *testing.T) {
	for name, c := range map[string]struct {
		want    int
		reason  string
		prepare func(w *harness)
	}{
		"not the size of a child": {1, "", func(w *harness) { w.c.SetBytes(1, 256<<20) }},
		"no room for a copy": {3, "lacks the capacity for a copy of partition 1", func(w *harness) {
			w.c.SetBytes(1, 100<<20)
			w.c.SetCapacity("n0", 1<<40, 1<<40, 300<<20)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := grownCluster(t)
			c.prepare(w)
			w.setSpec(3, makeSlots(3)...)
			w.runUntilConverged(300)
			w.idle(coordinator.DefaultMergeDelay)
			require.Equal(t, c.want, w.last.Health.Partitions)
			require.Contains(t, w.last.Merges, c.reason)
			require.Equal(t, c.reason == "", w.last.Merges == "")
		})
	}
}

func TestDeclinedMergeIsRepeatedAfterTheDelay(t *testing.T) {
	w := grownCluster(t)
	w.c.DeclinesMerges = true
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(300)
	w.idle(coordinator.DefaultMergeDelay)
	w.c.DeclinesMerges = false
	w.idle(coordinator.DefaultMergeDelay / 2)
	require.Equal(t, 4, w.last.Health.Partitions)
	require.Contains(t, w.last.Merges, "was postponed")
	w.idle(coordinator.DefaultMergeDelay / 2)
	require.Equal(t, 1, w.last.Health.Partitions)
}

func TestNoMergeWhileAWantedNodeHasNotJoined(t *testing.T) {
	w := grownCluster(t)
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(300)
	w.spec.MemberSlots = append(w.spec.MemberSlots, coordinator.MemberSlot{Name: "pending", PeerAddress: "pending:1", Wanted: true})
	w.co.SetSpec(w.spec)
	for range 2 * coordinator.DefaultMergeDelay / coordtest.StepTime {
		w.pass()
	}
	require.Equal(t, 4, w.last.Health.Partitions)
}
