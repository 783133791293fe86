package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestPartitionsMergeUnderFaults runs new seeds in which partitions repeatedly split and merge under load and faults.
func TestPartitionsMergeUnderFaults(t *testing.T) { runMerges(t, mergeConfig) }

// TestReplicaSetsChangeUnderFaults is like TestPartitionsMergeUnderFaults, with several sets and the goal FewestPartitions.
func TestReplicaSetsChangeUnderFaults(t *testing.T) {
	runMerges(t, func(seed uint64) Config {
		c := mergeConfig(seed)
		c.Fewest, c.Machines = true, max(c.Machines, c.Replicas+2)
		return c
	})
}

func runMerges(t *testing.T, configOf func(seed uint64) Config) {
	first := firstSeed()
	runs, merges, start := 0, 0, time.Now()
	var faults [mergeAbsorbed]int
	for ; runs == 0 || *seed == 0 && time.Since(start) < *budget/3; runs++ {
		c := configOf(first + uint64(runs))
		if *seed != 0 {
			c.Log = t.Output()
		}
		r := Run(c)
		requireNoFailure(t, r)
		merges += r.Merges
		for stage, n := range r.MergeFaults {
			faults[stage] += n
		}
	}
	t.Logf("seeds %d to %d: %d merges, faults at each of their stages: %d", first, first+uint64(runs)-1, merges, faults)
	require.True(t, *seed != 0 || merges > 0 && slices.Max(faults[:]) > 0, "no fault hit a merge")
}

// mergeConfig derives a configuration from seed and enables splits and merges. These runs have many partitions, so they are kept short.
func mergeConfig(seed uint64) Config {
	c := splitConfig(seed)
	c.Merges, c.Duration = true, c.Duration*2/5
	return c
}
