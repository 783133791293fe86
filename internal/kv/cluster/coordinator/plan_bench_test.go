package coordinator_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// BenchmarkPlanLargeCluster plans for 300 nodes and 1,024 partitions, both converged and just after ten nodes have
// joined.
func BenchmarkPlanLargeCluster(b *testing.B) {
	w := newHarness(b, coordinator.Spec{Partitions: 1024, VirtualNodes: 128, MaxConcurrentMoves: 16})
	w.setSpec(3, makeSlots(300, "a", "b", "c")...)
	for range 4 {
		w.pass()
	}
	converged := w.input()
	require.True(b, coordinator.Plan(converged).Converged)
	w.setSpec(3, makeSlots(310, "a", "b", "c")...)
	w.pass()
	moving := w.input()
	require.NotZero(b, coordinator.Plan(moving).Remaining.Moves)
	for name, in := range map[string]coordinator.Input{"resting": converged, "moving": moving} {
		b.Run(fmt.Sprintf("%s/nodes=%d", name, len(in.Spec.MemberSlots)), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				coordinator.Plan(in)
			}
		})
	}
}
