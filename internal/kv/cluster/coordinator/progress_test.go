package coordinator_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRebuildOfOnePartitionShowsProgress(t *testing.T) {
	spec := smallSpec()
	spec.Partitions = 1
	h := newHarness(t, spec)
	h.setSpec(3, makeSlots(3)...)
	h.runUntilConverged(100)
	h.c.Write(10*h.c.EntriesPerStep, 1<<20)
	h.passes(15)
	h.c.LoseVolume("n0")
	var percents []int
	for range 20 {
		percents = append(percents, h.pass().Progress.Percent)
	}
	require.True(t, slices.ContainsFunc(percents, func(p int) bool { return p > 30 && p < 70 }), "%v", percents)
}
