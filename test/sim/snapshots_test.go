package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestClusterSnapshotsAreConsistent takes snapshots under leader changes, process pauses and clock skew.
func TestClusterSnapshotsAreConsistent(t *testing.T) {
	cuts := 0
	for seed := uint64(1); seed <= 4; seed++ {
		c := Config{
			Seed: seed, Machines: 4, Partitions: 4, Replicas: 3, Duration: 15 * time.Second, FaultEvery: 400 * time.Millisecond,
			ReadIndex: seed%3 == 0, Cuts: true,
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		cuts += r.Snapshots
	}
	require.Greater(t, cuts, 10)
	t.Logf("%d cuts", cuts)
}
