package coordinator_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestPreviewPredictsMovesAndPlacement(t *testing.T) {
	for name, change := range map[string]func(*harness){
		"fewer nodes":  func(w *harness) { w.setSpec(3, makeSlots(4)...) },
		"fewer copies": func(w *harness) { w.setSpec(2, makeSlots(5)...) },
		"more copies":  func(w *harness) { w.setSpec(4, makeSlots(5)...) },
		"more nodes":   func(w *harness) { w.setSpec(3, makeSlots(7)...) },
		"nothing new":  func(*harness) {},
		"many more":    func(w *harness) { w.setSpec(3, makeSlots(12)...) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newHarness(t, coordinator.Spec{Partitions: 32, VirtualNodes: 64})
			w.setSpec(3, makeSlots(5)...)
			w.runUntilConverged(500)
			change(w)
			record := w.input().Record.Clone()
			predicted, err := coordinator.Preview(w.input())
			require.NoError(t, err)
			require.Empty(t, predicted.Decision.Blocked)
			require.Equal(t, record, w.input().Record, "a preview changes nothing")

			w.runUntilConverged(2000)
			after, err := coordinator.Preview(w.input())
			require.NoError(t, err)
			require.Zero(t, after.Decision.Remaining.Moves)
			moved := 0
			require.Len(t, predicted.Partitions, len(after.Partitions))
			for p := range after.Partitions {
				for _, id := range after.Partitions[p].Before {
					if !slices.Contains(predicted.Partitions[p].Before, id) {
						moved++
					}
				}
			}
			require.Equal(t, predicted.Decision.Remaining.Moves, moved)
			holds := replicasByNode(after)
			for id, replicas := range replicasByNode(predicted) {
				require.InDelta(t, replicas, holds[id], 1, "leader changes may shift the placement by one replica")
			}
		})
	}
}

func TestPreviewOfRejectedChangeMovesNothing(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 8, VirtualNodes: 64})
	_, err := coordinator.Preview(w.input())
	require.ErrorContains(t, err, "not initialized yet")
	w.setSpec(3, makeSlots(4)...)
	w.runUntilConverged(500)
	w.setSpec(3, makeSlots(2)...)
	f, err := coordinator.Preview(w.input())
	require.NoError(t, err)
	require.Equal(t, coordinator.ReasonTooFewNodes, f.Decision.Blocked[0].Reason)
	require.Zero(t, f.Decision.Remaining.Moves)
	for _, p := range f.Partitions { // the leader, and so the order, may differ
		require.ElementsMatch(t, p.Before, p.After)
	}
}

func replicasByNode(f coordinator.Forecast) map[string]int {
	out := map[string]int{}
	for _, p := range f.Partitions {
		for _, id := range p.After {
			out[id]++
		}
	}
	return out
}
