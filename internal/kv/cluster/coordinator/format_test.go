package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func (h *harness) savedMap() *cluster.Map {
	record, err := h.store.Load(h.t.Context())
	require.NoError(h.t, err)
	return record.Map
}

// TestFormatRaisedWhenAllMembersSupportIt simulates a rolling upgrade. The format must not be raised while a node is
// down, and must never be lowered.
func TestFormatRaisedWhenAllMembersSupportIt(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.c.SetVersion("n0", 2, 0)
	w.runUntilConverged(100)
	require.Zero(t, w.savedMap().BatchFormat)
	w.c.SetVersion("n1", 3, 0)
	w.c.SetVersion("n2", 2, 0)
	w.c.Stop("n0")
	for range 20 {
		w.pass()
	}
	require.Zero(t, w.savedMap().BatchFormat, "an unreachable member may have been downgraded")
	w.c.Start("n0")
	w.runUntilConverged(100)
	require.Equal(t, 2, w.savedMap().BatchFormat)
	w.c.SetVersion("n1", 0, 0)
	w.runUntilConverged(100)
	require.Equal(t, 2, w.savedMap().BatchFormat)
	require.Zero(t, w.savedMap().Member(w.c.NodeID("n1")).BatchFormat)
}

func TestHeldFormatIsRaisedOnlyWhenReleased(t *testing.T) {
	spec := smallSpec()
	spec.HoldFormat = true
	w := newHarness(t, spec)
	w.setSpec(3, makeSlots(3)...)
	run := func(format int) int {
		for _, s := range makeSlots(3) {
			w.c.SetVersion(s.Name, format, 0)
		}
		w.runUntilConverged(100)
		w.requireConverged()
		return w.savedMap().BatchFormat
	}
	require.Equal(t, 2, run(2), "a new cluster starts with the format of its nodes")
	require.Equal(t, 2, run(3))
	require.Equal(t, 2, run(2), "the nodes can be rolled back")
	w.spec.HoldFormat = false
	w.setSpec(3, makeSlots(3)...)
	require.Equal(t, 3, run(3))
}

func TestNodeWithOldFormatCannotJoin(t *testing.T) {
	w := newHarness(t, smallSpec())
	for _, s := range makeSlots(4) {
		w.c.AddNode(s.Name, s.Zone)
		w.c.SetVersion(s.Name, 2, 0)
	}
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	require.Equal(t, 2, w.savedMap().BatchFormat, "a new cluster uses the format from its first map")
	w.c.SetVersion("n3", 1, 0)
	w.setSpec(3, makeSlots(4)...)
	for range 20 {
		w.pass()
	}
	require.Len(t, w.savedMap().Members, 3)
	require.Equal(t, coordinator.ReasonBuildTooOld, w.last.Blocked[0].Reason)
	require.Contains(t, w.last.Blocked[0].Message, "n3 runs kvnode simulated, which cannot read the log format of the other nodes")
	w.c.SetVersion("n3", 2, 0)
	w.runUntilConverged(100)
	w.requireConverged()
	require.Len(t, w.savedMap().Members, 4)
}

func TestHasUsersIsNeverCleared(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	require.False(t, w.savedMap().HasUsers)
	w.c.SetVersion("n1", 2, 1)
	w.runUntilConverged(100)
	require.True(t, w.savedMap().HasUsers)
	w.c.SetVersion("n1", 2, 0)
	w.runUntilConverged(100)
	require.True(t, w.savedMap().HasUsers)
}

// TestOldNodesBlockSinglePartitionLayout checks that the cluster is not created with a node that would route keys
// differently from the others.
func TestOldNodesBlockSinglePartitionLayout(t *testing.T) {
	spec := smallSpec()
	spec.Databases = ring.Whole
	w := newHarness(t, spec)
	for i, s := range makeSlots(3) {
		w.c.AddNode(s.Name, s.Zone)
		w.c.SetVersion(s.Name, 3+min(i, 1), 0)
	}
	w.setSpec(3, makeSlots(3)...)
	for range 5 {
		w.pass()
	}
	require.Nil(t, w.savedMap())
	require.Equal(t, coordinator.ReasonBuildTooOld, w.last.Blocked[0].Reason)
	require.Contains(t, w.last.Blocked[0].Message, "n0 runs kvnode simulated, which does not support a single-partition database 0")
	w.c.SetVersion("n0", 4, 0)
	w.runUntilConverged(100)
	require.Equal(t, ring.Whole, w.savedMap().Databases)
}
