package sim

import (
	"testing"
	"time"
)

// TestPartitionsSplitWhateverFails runs new seeds in which all partitions are split, twice, under load and faults.
func TestPartitionsSplitWhateverFails(t *testing.T) {
	first := uint64(time.Now().UnixNano()) % 1e12
	if *seed != 0 {
		first = *seed
	}
	runs, start := 0, time.Now()
	for ; runs == 0 || *seed == 0 && time.Since(start) < *budget/3; runs++ {
		c := splitting(first + uint64(runs))
		if *seed != 0 {
			c.Log = t.Output()
		}
		judge(t, Run(c))
	}
	t.Logf("seeds %d to %d", first, first+uint64(runs)-1)
}

// splitting returns what a seed stands for, with all partitions to be split.
func splitting(seed uint64) Config {
	c := Random(seed)
	c.Splits, c.Interval, c.Segment = true, false, 0
	return withMixed(c)
}
