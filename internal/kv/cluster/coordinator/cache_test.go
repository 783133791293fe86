package coordinator_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const cacheLimit = 100 << 20

// fillCache fills the nodes, and then asks for a number of them.
func (h *harness) fillCache(nodes int) {
	h.c.IsCache = true
	perSlot := cacheLimit * 97 / 100 * len(h.wantedSlots()) / h.spec.ReplicationFactor / ring.Slots
	for partition, slots := range h.savedMap().Ranges() {
		h.c.SetBytes(uint32(partition), uint64(slots.Len()*perSlot))
	}
	h.setSpec(3, makeSlots(nodes)...)
	for _, slot := range h.spec.MemberSlots {
		h.c.SetCapacity(slot.Name, 1<<40, 1<<40, cacheLimit)
	}
}

// forecastSize returns the size of the data and the number of partitions, now and as predicted.
func (h *harness) forecastSize() (bytes, bytesAfter uint64, partitionsAfter int) {
	f, err := coordinator.Preview(h.input())
	require.NoError(h.t, err)
	for _, p := range f.Partitions {
		bytes, bytesAfter = bytes+p.Bytes, bytesAfter+p.Bytes-p.EvictedBytes
		if !p.IsMerged {
			partitionsAfter++
		}
	}
	return bytes, bytesAfter, partitionsAfter
}

func TestScalingAFullCacheEvictsOnlyWhatDoesNotFit(t *testing.T) {
	for _, nodes := range [][2]int{{3, 4}, {4, 5}, {4, 6}, {5, 6}, {6, 7}, {7, 9}, {8, 9}, {9, 8}, {6, 5}, {6, 3}, {5, 4}, {4, 3}} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			w := clusterWithSets(t, nodes[0])
			w.fillCache(nodes[1])
			before, predicted, _ := w.forecastSize()
			fits := min(before, before*uint64(nodes[1])/uint64(nodes[0]))
			require.InEpsilon(t, fits, predicted, 0.03)

			w.runUntilConverged(1000)
			w.requireConverged()
			after, _, _ := w.forecastSize()
			require.Greater(t, after, fits*95/100)
		})
	}
}

func TestFullCacheMergesOnlyOnRequest(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 16, VirtualNodes: 32})
	w.scale(3)
	w.spec.Partitions = 0
	w.fillCache(3)
	w.idle(2 * coordinator.DefaultMergeDelay)
	require.Equal(t, 16, w.last.Health.Partitions)
	require.Contains(t, w.last.Merges, "would evict keys for a copy of partition")
	require.Contains(t, w.last.Merges, "--goal FewestPartitions")
	before, after, partitions := w.forecastSize()
	require.Equal(t, before, after)
	require.Equal(t, 16, partitions)

	w.spec.Goal = coordinator.FewestPartitions
	w.co.SetSpec(w.spec)
	_, after, partitions = w.forecastSize()
	require.InEpsilon(t, before*86/100, after, 0.02, "a merge needs an eighth of the memory")
	require.Equal(t, 1, partitions)
	w.runUntilConverged(1000)
	require.Equal(t, 1, w.last.Health.Partitions)
}
