package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// resendsConfig derives a configuration with Resends from seed. Half of them change the layout, and half split and merge partitions.
func resendsConfig(seed uint64) Config {
	c := Random(seed)
	c.Resends, c.Loads, c.Cuts, c.Interval, c.Segment = true, nil, false, false, 0
	c.Layouts, c.Splits, c.Merges = seed%2 == 0, seed%4 < 2, seed%4 < 2
	c.Duration, c.FaultEvery = 20*time.Second, 2*c.FaultEvery // a write can be withdrawn only while all links work
	return c
}

func TestAbandonedWritesNeverRunLater(t *testing.T) {
	first, start := firstSeed(), time.Now()
	var all ResendResult
	runs := 0
	for ; runs == 0 || (*seed == 0 && (runs < 3 || time.Since(start) < *budget/3)); runs++ {
		c := resendsConfig(first + uint64(runs))
		if *seed != 0 {
			c.Log = t.Output()
		}
		r := Run(c)
		requireNoFailure(t, r)
		all.Writes += r.Resends.Writes
		all.Swaps += r.Resends.Swaps
		all.Abandoned += r.Resends.Abandoned
		all.Withdrawn += r.Resends.Withdrawn
	}
	require.Positive(t, all.Swaps)
	require.Positive(t, all.Withdrawn)
	t.Logf("seeds %d to %d: %+v", first, first+uint64(runs)-1, all)
}
