package sim

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestCrossPartitionTransactionsAreAtomic runs cross-partition transactions while partition leaders and transaction
// coordinators fail at arbitrary points.
func TestCrossPartitionTransactionsAreAtomic(t *testing.T) {
	answered := map[string]time.Duration{}
	for seed := range long.Pick[uint64](2, 4) {
		c := Config{
			Seed: seed, Machines: 4, Partitions: 4, Replicas: 3, Duration: 15 * time.Second, FaultEvery: 400 * time.Millisecond,
			Loads: []string{"wide"}, Cuts: seed%2 == 0,
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		maps.Copy(answered, r.ReplyGaps)
	}
	for _, kind := range []string{"MOVE", "MOVE by script", "VIEW", "VIEW by script", "COPY", "CAS"} {
		require.Contains(t, answered, kind)
	}
}
