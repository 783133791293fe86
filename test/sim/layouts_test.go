package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestLayoutChangesUnderFaults runs new seeds in which database 0 keeps changing its layout under load and faults.
func TestLayoutChangesUnderFaults(t *testing.T) {
	first := firstSeed()
	runs, changes, merges, start := 0, 0, 0, time.Now()
	for ; runs == 0 || *seed == 0 && time.Since(start) < *budget/3; runs++ {
		c := Random(first + uint64(runs))
		c.Layouts, c.Splits, c.Interval, c.Segment = true, c.Seed%4 < 2, false, 0
		if !slices.Contains(c.Loads, "expiry") { // a key that moves is judged by the clocks of two partitions
			c.Loads = append(c.Loads, "expiry")
		}
		c = withMixed(c)
		c.Merges = c.Splits
		c.Duration, c.FaultEvery = 12*time.Second, min(c.FaultEvery, time.Second) // enough for several changes, and faults during them
		if *seed != 0 {
			c.Log = t.Output()
		}
		r := Run(c)
		requireNoFailure(t, r)
		changes, merges = changes+r.LayoutChanges, merges+r.Merges
	}
	require.Positive(t, changes)
	t.Logf("seeds %d to %d: %d changes, %d merges", first, first+uint64(runs)-1, changes, merges)
}
