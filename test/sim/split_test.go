package sim

import (
	"testing"
	"time"
)

// TestPartitionsSplitUnderFaults runs new seeds in which every partition is split twice under load and faults.
func TestPartitionsSplitUnderFaults(t *testing.T) {
	first := firstSeed()
	runs, start := 0, time.Now()
	for ; runs == 0 || *seed == 0 && time.Since(start) < *budget/3; runs++ {
		c := splitConfig(first + uint64(runs))
		if *seed != 0 {
			c.Log = t.Output()
		}
		requireNoFailure(t, Run(c))
	}
	t.Logf("seeds %d to %d", first, first+uint64(runs)-1)
}

// splitConfig derives a configuration from seed and enables splits.
func splitConfig(seed uint64) Config {
	c := Random(seed)
	c.Splits, c.Interval, c.Segment = true, false, 0
	return withMixed(c)
}
