package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestClusterSnapshotsAreConsistent takes snapshots under leader changes, process pauses and clock skew.
func TestClusterSnapshotsAreConsistent(t *testing.T) {
	snapshots, seeds := 0, long.Pick(2, 4)
	for seed := uint64(1); seed <= uint64(seeds); seed++ {
		c := Config{
			Seed: seed, Machines: 4, Partitions: 4, Replicas: 3, Duration: 15 * time.Second, FaultEvery: 400 * time.Millisecond,
			ReadIndex: seed == long.Pick[uint64](2, 3), Cuts: true,
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		snapshots += r.Snapshots
	}
	require.Greater(t, snapshots, 10*seeds/4)
	t.Logf("%d snapshots", snapshots)
}
