package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

func TestCacheEvictsUnderFaults(t *testing.T) {
	watched := 0
	for seed := range long.Pick[uint64](1, 8) {
		r := Run(Config{
			Seed: seed, Machines: 3, Partitions: 2, Replicas: 3, Duration: 20 * time.Second, FaultEvery: 3 * time.Second,
			Cache: true, Splits: seed%2 == 0, Loads: []string{"wide", "versions"},
		})
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		require.Greater(t, r.CachedBytes, 6<<20, "seed %d", seed)
		watched += r.WatchedAfterGap
	}
	require.Positive(t, watched, "watchers fall behind the evictions, and must still receive the later writes")
}
