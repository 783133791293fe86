package coordinator_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const oldest = formats.Minimum

func (h *harness) savedMap() *cluster.Map {
	record, err := h.store.Load(h.t.Context())
	require.NoError(h.t, err)
	return record.Map
}

// TestFormatRaisedWhenAllMembersSupportIt simulates a rolling upgrade. The format must not be raised while a node is
// down, and must never be lowered.
func TestFormatRaisedWhenAllMembersSupportIt(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.c.Format = oldest
	w.setSpec(3, makeSlots(3)...)
	w.c.SetVersion("n0", oldest+1, 0)
	w.runUntilConverged(100)
	require.Equal(t, oldest, w.savedMap().BatchFormat)
	w.c.SetVersion("n1", oldest+2, 0)
	w.c.SetVersion("n2", oldest+1, 0)
	w.c.Stop("n0")
	for range 20 {
		w.pass()
	}
	require.Equal(t, oldest, w.savedMap().BatchFormat, "an unreachable member may have been downgraded")
	w.c.Start("n0")
	w.runUntilConverged(100)
	require.Equal(t, oldest+1, w.savedMap().BatchFormat)
	w.c.SetVersion("n1", oldest, 0)
	w.runUntilConverged(100)
	require.Equal(t, oldest+1, w.savedMap().BatchFormat)
	require.Equal(t, oldest, w.savedMap().Member(w.c.NodeID("n1")).BatchFormat)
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
	require.Equal(t, oldest, run(oldest), "a new cluster starts with the format of its nodes")
	require.Equal(t, oldest, run(oldest+1))
	require.Equal(t, oldest, run(oldest), "the nodes can be rolled back")
	w.spec.HoldFormat = false
	w.setSpec(3, makeSlots(3)...)
	require.Equal(t, oldest+1, run(oldest+1))
}

func TestNodeWithOldFormatCannotJoin(t *testing.T) {
	w := newHarness(t, smallSpec())
	for _, s := range makeSlots(4) {
		w.c.AddNode(s.Name, s.Zone)
		w.c.SetVersion(s.Name, oldest+1, 0)
	}
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	require.Equal(t, oldest+1, w.savedMap().BatchFormat, "a new cluster uses the format from its first map")
	w.c.SetVersion("n3", oldest, 0)
	w.setSpec(3, makeSlots(4)...)
	for range 20 {
		w.pass()
	}
	require.Len(t, w.savedMap().Members, 3)
	require.Equal(t, coordinator.ReasonBuildTooOld, w.last.Blocked[0].Reason)
	require.Contains(t, w.last.Blocked[0].Message, "n3 runs kvnode simulated, which cannot read the log format of the other nodes")
	w.c.SetVersion("n3", oldest+1, 0)
	w.runUntilConverged(100)
	w.requireConverged()
	require.Len(t, w.savedMap().Members, 4)
}

func TestHasUsersIsNeverCleared(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	require.False(t, w.savedMap().HasUsers)
	w.c.SetVersion("n1", formats.Latest, 1)
	w.runUntilConverged(100)
	require.True(t, w.savedMap().HasUsers)
	w.c.SetVersion("n1", formats.Latest, 0)
	w.runUntilConverged(100)
	require.True(t, w.savedMap().HasUsers)
}

func TestNewClusterNeedsTheMinimumFormat(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.c.SetVersion("n0", oldest-1, 0)
	w.wait(time.Second)
	require.Nil(t, w.savedMap())
	require.Equal(t, []coordinator.Blocked{{
		Reason: coordinator.ReasonBuildTooOld, Message: "n0 runs kvnode simulated, and a new cluster needs 0.5.0 or later: upgrade it",
	}}, w.last.Blocked)
	w.c.SetVersion("n0", oldest, 0)
	w.runUntilConverged(100)
}

// oldCluster returns nine nodes of release 0.4.0, which placed each of their 64 partitions on its own.
func oldCluster(t *testing.T) *harness {
	w := newHarness(t, coordinator.Spec{Partitions: 64, VirtualNodes: 32})
	w.c.EntriesPerStep = 10_000
	w.setSpec(3, makeSlots(9)...)
	in := w.input()
	in.NewClusterID = "old"
	m := coordinator.Plan(in).NextMap
	m.BatchFormat, m.Placement = oldest-1, nil
	m.History, m.Initial = ring.History{}, make([][]cluster.Replica, 64)
	for p := range m.Initial {
		for i, offset := range []int{0, 1 + p/9%3, 4 + p/9%5} {
			m.Initial[p] = append(m.Initial[p], cluster.Replica{ID: uint64(i + 1), Node: m.Members[(p+offset)%9].ID})
		}
	}
	record, err := w.store.Load(t.Context())
	require.NoError(t, err)
	record.ClusterID, record.Map = m.ClusterID, m
	require.NoError(t, w.store.Save(t.Context(), record))
	w.spec.Partitions = 0
	w.setVersions(oldest - 1)
	w.restart()
	w.wait(time.Second)
	w.c.Write(1, 8<<20)
	return w
}

func (h *harness) setVersions(format int) {
	h.c.Format = format
	for _, slot := range h.spec.MemberSlots {
		h.c.SetVersion(slot.Name, format, 0)
	}
}

func (h *harness) requireOldFormat(remedy string) {
	h.t.Helper()
	h.wait(2 * coordinator.DefaultMergeDelay)
	require.Equal(h.t, oldest-1, h.savedMap().BatchFormat)
	require.Equal(h.t, 64, h.last.Health.Full)
	require.Len(h.t, h.last.Blocked, 1)
	require.Equal(h.t, coordinator.ReasonFormatTooOld, h.last.Blocked[0].Reason)
	require.Contains(h.t, h.last.Blocked[0].Message, remedy)
}

func TestClusterBelowTheMinimumIsOnlyRepaired(t *testing.T) {
	w := oldCluster(t)
	w.spec.Goal = coordinator.FewestPartitions
	w.co.SetSpec(w.spec)
	w.c.SetVersion("n0", formats.Latest, 0)
	w.requireOldFormat("upgrade n1, n2, n3")
	require.Zero(t, w.c.Created())
	onN1 := slices.IndexFunc(w.c.Placement(w.last.ClusterID), func(nodes []string) bool { return slices.Contains(nodes, "n1") })
	w.c.Damage("n1", uint32(onN1))
	w.requireOldFormat("to 0.5.0, or stop all nodes and start them with this version")
	require.Equal(t, 1, w.c.Created())
}

func TestMinimumFormatWaitsForTheHoldButNotForAMemberThatIsDown(t *testing.T) {
	w := oldCluster(t)
	w.spec.HoldFormat = true
	w.co.SetSpec(w.spec)
	w.setVersions(formats.Latest)
	w.requireOldFormat("it is held, so finalize the upgrade")

	w.c.Stop("n4")
	w.spec.HoldFormat = false
	w.co.SetSpec(w.spec)
	w.wait(time.Minute)
	require.Equal(t, oldest, w.savedMap().BatchFormat, "n4 may return with 0.5.0")
	require.Zero(t, w.c.Created())
}
