package coordinator_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

func TestAPreviewForetellsHowManyCopiesMoveAndWhatEveryNodeHolds(t *testing.T) {
	for name, wish := range map[string]func(*world){
		"fewer nodes":  func(w *world) { w.want(3, seats(4)...) },
		"fewer copies": func(w *world) { w.want(2, seats(5)...) },
		"more copies":  func(w *world) { w.want(4, seats(5)...) },
		"more nodes":   func(w *world) { w.want(3, seats(7)...) },
		"nothing new":  func(*world) {},
		"more nodes, for which partitions are split": func(w *world) {
			w.c.Format = canSplit
			for _, seat := range w.spec.Seats {
				w.c.SetBuild(seat.Name, canSplit, 0)
			}
			for range 5 {
				w.pass()
			}
			w.want(3, seats(12)...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, coordinator.Spec{Partitions: 32, VirtualNodes: 64})
			w.want(3, seats(5)...)
			w.settle(500)
			wish(w)
			record := w.input().Record.Clone()
			foretold, err := coordinator.Preview(w.input())
			require.NoError(t, err)
			require.Empty(t, foretold.Decision.Blocked)
			require.Equal(t, record, w.input().Record, "a preview changes nothing")

			w.settle(2000)
			after, err := coordinator.Preview(w.input())
			require.NoError(t, err)
			require.Zero(t, after.Decision.Remaining.Moves)
			moved := 0
			require.Len(t, foretold.Partitions, len(after.Partitions))
			for p := range after.Partitions {
				for _, id := range after.Partitions[p].Before {
					if !slices.Contains(foretold.Partitions[p].Before, id) {
						moved++
					}
				}
			}
			require.Equal(t, foretold.Decision.Remaining.Moves, moved)
			holds := copiesByNode(after)
			for id, copies := range copiesByNode(foretold) {
				require.InDelta(t, copies, holds[id], 1, "who leads on the way decides about the odd one")
			}
		})
	}
}

func TestAPreviewOfWhatIsRefusedMovesNothing(t *testing.T) {
	w := newWorld(t, coordinator.Spec{Partitions: 8, VirtualNodes: 64})
	_, err := coordinator.Preview(w.input())
	require.ErrorContains(t, err, "not initialized yet")
	w.want(3, seats(4)...)
	w.settle(500)
	w.want(3, seats(2)...)
	f, err := coordinator.Preview(w.input())
	require.NoError(t, err)
	require.Equal(t, coordinator.ReasonTooFewNodes, f.Decision.Blocked[0].Reason)
	require.Zero(t, f.Decision.Remaining.Moves)
	for _, p := range f.Partitions { // the leader, and so the order, may differ
		require.ElementsMatch(t, p.Before, p.After)
	}
}

func copiesByNode(f coordinator.Forecast) map[string]int {
	out := map[string]int{}
	for _, p := range f.Partitions {
		for _, id := range p.After {
			out[id]++
		}
	}
	return out
}
