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
	runs, changes, faults, merges, start := 0, 0, 0, 0, time.Now()
	for ; runs == 0 || *seed == 0 && (time.Since(start) < *budget/3 || faults == 0 && runs < 10); runs++ {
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
		changes, faults, merges = changes+r.LayoutChanges, faults+r.LayoutFaults, merges+r.Merges
	}
	require.Positive(t, changes)
	require.True(t, faults > 0 || *seed != 0, "no fault hit a change")
	t.Logf("seeds %d to %d: %d changes, %d faults during them, %d merges", first, first+uint64(runs)-1, changes, faults, merges)
}
