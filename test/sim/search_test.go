package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSearchesSeeEveryWriteWhilePartitionsAndLeadersChange runs one short seed twice, so it also fails if searches are not deterministic.
func TestSearchesSeeEveryWriteWhilePartitionsAndLeadersChange(t *testing.T) {
	c := Config{Seed: *begin, Machines: 3, Partitions: 1, Replicas: 3, Duration: 5 * time.Second, Search: true, Splits: true, Merges: true}
	for i := range 16 {
		c.Faults = append(c.Faults, Fault{At: time.Second + time.Duration(i)*120*time.Millisecond, Kind: "hand-over", Machine: i, N: i + 1})
	}
	c.Faults = append(c.Faults, Fault{At: 3500 * time.Millisecond, Kind: "isolation", N: 2, For: 1500 * time.Millisecond})
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	t.Log(r.Merges, r.Search, r.Simulated, r.Recovery)
	require.Positive(t, r.Merges)
	require.Greater(t, r.Search.Exact, 50)
	require.Greater(t, r.Search.Answered, 10*r.Search.Failed)
	require.Equal(t, r.Trace, Run(c).Trace)
}

// TestSearchesSeeEveryWriteUnderFaults runs new seeds until the time budget is spent, and none without one.
func TestSearchesSeeEveryWriteUnderFaults(t *testing.T) {
	first, start := firstSeed(), time.Now()
	for runs := uint64(0); *seed != 0 && runs == 0 || *seed == 0 && time.Since(start) < *budget; runs++ {
		c := searchConfig(first + runs)
		if *seed != 0 {
			c.Log = t.Output()
		}
		r := Run(c)
		requireNoFailure(t, r)
		t.Logf("seed %d: %d faults, %d merges, %+v", c.Seed, r.Faults, r.Merges, r.Search)
	}
}

// searchConfig derives a configuration from seed. Most runs split and merge partitions, and a quarter have tiering.
func searchConfig(seed uint64) Config {
	c := Random(seed)
	c.Search, c.Loads, c.Interval, c.Segment, c.Duration = true, nil, false, 0, c.Duration/2
	c.SmallBlocks, c.Tiering = seed%5 == 0, seed%4 == 0
	if c.Splits = seed%3 != 0; c.Splits {
		c.Merges, c.Partitions = true, min(c.Partitions, 2)
	}
	if c.Sets = seed%3 == 2; c.Sets {
		c.Machines = max(c.Machines, c.Replicas+2)
	}
	return c
}
