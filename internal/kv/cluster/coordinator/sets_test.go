package coordinator_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// clusterWithSets returns a converged cluster with three replicas.
func clusterWithSets(t *testing.T, nodes int) *harness {
	w := newHarness(t, coordinator.Spec{VirtualNodes: 32})
	w.scale(nodes)
	return w
}

func (h *harness) scale(nodes int) {
	h.t.Helper()
	h.setSpec(3, makeSlots(nodes)...)
	h.runUntilConverged(1000)
	h.requireConverged()
}

// requireShares checks that the simulated nodes hold equal parts of the slots, within a fraction.
func (h *harness) requireShares(within float64) {
	h.t.Helper()
	held := h.c.Holdings(h.last.ClusterID).Held()
	for _, slot := range h.wantedSlots() {
		require.InEpsilon(h.t, ring.Slots*h.spec.ReplicationFactor/len(h.wantedSlots()), held[slot], within, slot)
	}
}

func TestStoryGrowsFromThreeToNine(t *testing.T) {
	s := newStory(t, coordinator.Spec{VirtualNodes: 32})
	s.section("three nodes in three zones")
	s.setSpec(3, makeSlots(3, "a", "b", "c")...)
	s.converge()
	s.section("scale to nine nodes (map distribution is omitted)")
	s.setSpec(3, makeSlots(9, "a", "b", "c")...)
	s.converge()
	s.section("some calm time later")
	s.balanceLeaders()
	s.lines = slices.DeleteFunc(s.lines, func(line string) bool { return strings.Contains(line, "apply map revision") })
}

// Invariant I18.
func TestEveryNodeTakesItsShare(t *testing.T) {
	w := clusterWithSets(t, 3)
	for _, step := range []struct{ nodes, partitions int }{{6, 2}, {9, 3}, {3, 1}, {4, 4}, {3, 1}, {5, 4}, {3, 1}, {30, 10}} {
		w.scale(step.nodes)
		w.requireShares(0.01)
		w.idle(coordinator.DefaultMergeDelay)
		require.Equal(t, step.partitions, w.last.Health.Partitions, "%d nodes", step.nodes)
		require.Empty(t, w.last.Merges)
	}
}

func TestNewClusterStartsWithItsPlacement(t *testing.T) {
	for nodes := 3; nodes <= 14; nodes++ {
		w := clusterWithSets(t, nodes)
		require.Equal(t, coordinator.PartitionsFor(nodes, 3), w.last.Health.Partitions)
		require.Zero(t, w.c.Created())
		w.requireShares(0.01)
	}
}

func TestOldClusterAdoptsSetsByItself(t *testing.T) {
	w := oldCluster(t)
	w.spec.Paused = true
	w.co.SetSpec(w.spec)
	w.setVersions(formats.Latest)
	w.idle(coordinator.DefaultMergeDelay)
	require.Zero(t, w.c.Created(), "it can be postponed")

	w.spec.Paused = false
	w.co.SetSpec(w.spec)
	w.adopt()
	sets, _ := w.c.Holdings(w.last.ClusterID).Sets()
	require.Len(t, sets, 3)
	require.Less(t, w.c.Created(), 64*3/2, "most replicas stay")
	w.idle(coordinator.DefaultMergeDelay)
	require.Less(t, w.last.Health.Partitions, 64)

	w.spec.Goal = coordinator.FewestPartitions
	w.co.SetSpec(w.spec)
	w.adopt()
	require.Equal(t, 3, w.last.Health.Partitions, "it converges only after the merges")
	require.Empty(t, w.last.Merges)
}

// adopt runs until nine nodes have their shares of a new placement.
func (h *harness) adopt() {
	for passes := 0; !h.pass().Converged; passes++ {
		require.Less(h.t, passes, 2000)
		h.c.Write(1, 1000)
		for node, slots := range h.c.Holdings(h.last.ClusterID).Held() {
			require.Less(h.t, slots, ring.Slots/3*13/10, "%s receives much before it gives any away", node)
		}
	}
	h.requireConverged()
	h.requireShares(0.01)
}

func TestNewNodesWaitForEachOther(t *testing.T) {
	w := clusterWithSets(t, 3)
	w.setSpec(3, makeSlots(9)...)
	w.c.Stop("n8")
	w.wait(time.Minute)
	require.Equal(t, 1, w.last.Health.Partitions)
	w.wait(2 * time.Minute)
	require.Len(t, w.c.Holdings(w.last.ClusterID).Held(), 8, "a node that does not start must not keep the others empty")
}

func (h *harness) wait(d time.Duration) {
	for range d / coordtest.StepTime {
		h.pass()
	}
}

func TestNewVolumeTakesThePlaceOfTheLostOne(t *testing.T) {
	w := clusterWithSets(t, 7)
	before := w.c.Holdings(w.last.ClusterID)
	w.c.LoseVolume("n4")
	w.scale(7)
	require.Equal(t, before, w.c.Holdings(w.last.ClusterID))
}

// No partition can split while a member with replicas is down, so its partitions are first repaired as they are.
func TestNodeThatIsDownCanBeRemoved(t *testing.T) {
	w := clusterWithSets(t, 9)
	w.c.Stop("n8")
	w.setSpec(3, makeSlots(8)...)
	w.wait(time.Minute)
	w.requireShares(0.01)
}

// People add nodes when the others are full. Some of those must receive slots before they have given any away.
func TestFullNodesMakeRoomBeforeTheyReceive(t *testing.T) {
	for i := range 12 {
		nodes, added := 3+i/2, 1+i%2
		w := clusterWithSets(t, nodes)
		for partition, slots := range w.savedMap().Ranges() {
			w.c.SetBytes(uint32(partition), uint64(slots.Len())<<10)
		}
		limit := uint64(ring.Slots<<10) * 3 / uint64(nodes) * 101 / 100
		w.setSpec(3, makeSlots(nodes+added)...)
		for _, slot := range w.wantedSlots() {
			w.c.SetCapacity(slot, 1<<40, 1<<40, limit)
		}
		preview, err := coordinator.Preview(w.input())
		require.NoError(t, err)
		require.Empty(t, preview.Decision.Blocked)
		w.wait(time.Minute)
		w.requireShares(0.01)
	}
}

func TestHigherReplicationFactorNeedsOnlyTheFinalCapacity(t *testing.T) {
	for _, c := range []struct{ nodes, replicas int }{{6, 4}, {6, 5}, {9, 5}} {
		w := clusterWithSets(t, 6)
		for partition, slots := range w.savedMap().Ranges() {
			w.c.SetBytes(uint32(partition), uint64(slots.Len())<<10)
		}
		share := uint64(ring.Slots << 10 * c.replicas / c.nodes)
		w.setSpec(c.replicas, makeSlots(c.nodes)...)
		for _, slot := range w.wantedSlots() {
			w.c.SetCapacity(slot, 1<<40, 1<<40, share*115/100)
		}
		preview, err := coordinator.Preview(w.input())
		require.NoError(t, err)
		held := map[string]uint64{}
		for _, p := range preview.Partitions {
			for _, id := range p.After {
				held[id] += p.Bytes
			}
		}
		for _, bytes := range held {
			require.InEpsilon(t, share, bytes, 0.02, c)
		}
		w.runUntilConverged(1000)
		w.requireShares(0.01)
	}
}

func TestPartitionsOfASetShareALeader(t *testing.T) {
	w := clusterWithSets(t, 6)
	w.c.Write(1, coordinator.DefaultLargePartition+1)
	w.runUntilConverged(100)
	w.wait(10 * time.Second)
	require.Equal(t, 4, w.last.Health.Partitions)
	require.Len(t, w.last.Health.Leaders, 2)
}

func TestWhatKeepsThePartitionsOfASetApart(t *testing.T) {
	for reason, prepare := range map[string]func(w *harness){
		"hold more than 2.5 GiB together": func(w *harness) { w.c.SetBytes(0, coordinator.DefaultLargePartition*3/4) },
		"would pause it for too long":     func(w *harness) { w.c.SetBytes(1, 1<<30) },
		"too much load for one":           func(w *harness) { w.setLoad(coordtest.Load{Shards: 2, ShardPercent: 30}) },
		"at least 2 are requested":        func(w *harness) { w.spec.Partitions = 2 },
	} {
		w := clusterWithSets(t, 6)
		prepare(w)
		w.scale(3)
		w.idle(coordinator.DefaultMergeDelay)
		require.Equal(t, 2, w.last.Health.Partitions, reason)
		require.Contains(t, w.last.Merges, reason)
	}
}

func (h *harness) setLoad(l coordtest.Load) {
	for _, slot := range h.spec.MemberSlots {
		h.c.SetLoad(slot.Name, l)
	}
}

func TestPartitionSplitsOnlyIfThatRelievesItsShard(t *testing.T) {
	even := slices.Repeat([]uint32{100_000}, cluster.HeatRanges)
	oneKey := slices.Concat([]uint32{10_000_000}, slices.Repeat([]uint32{10}, cluster.HeatRanges-1))
	for name, c := range map[string]struct {
		load       coordtest.Load
		spanning   uint64
		partitions int
	}{
		"saturated":              {coordtest.Load{Keys: even, Shards: 2, ShardPercent: 90, IdleCPUs: 2}, 0, 2},
		"many accesses":          {coordtest.Load{Keys: even, Shards: 2, ShardPercent: 70, IdleCPUs: 2}, 0, 1},
		"no other shard":         {coordtest.Load{Keys: even, Shards: 1, ShardPercent: 90, IdleCPUs: 2}, 0, 1},
		"no idle CPUs":           {coordtest.Load{Keys: even, Shards: 2, ShardPercent: 90, IdleCPUs: 1}, 0, 1},
		"one key":                {coordtest.Load{Keys: oneKey, Shards: 2, ShardPercent: 90, IdleCPUs: 2}, 0, 1},
		"commands for many keys": {coordtest.Load{Keys: even, Shards: 2, ShardPercent: 90, IdleCPUs: 2}, 500, 1},
	} {
		w := clusterWithSets(t, 3)
		w.setLoad(c.load)
		w.c.SetMultiSlotTraffic("n0", &cluster.MultiSlotTraffic{Commands: 10_000, Spanning: []uint64{c.spanning}})
		w.idle(2 * coordinator.DefaultMergeDelay)
		require.Equal(t, c.partitions, w.last.Health.Partitions, name)
	}
}
