package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestScalingAloneSplitsAndMergesPartitions takes a cluster with the default spec from one replica set to two and back.
func TestScalingAloneSplitsAndMergesPartitions(t *testing.T) {
	c := Config{Seed: 1, Machines: 3, Zones: 3, Partitions: 1, Replicas: 3, Duration: 15 * time.Second, Scaling: true, Mixed: true}
	for i := range 3 {
		c.Faults = append(c.Faults,
			Fault{At: warmUp, Kind: scaleUp},
			Fault{At: 9 * time.Second, Kind: scaleDown, Machine: 3 + i})
	}
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Equal(t, 1, r.Merges, "the two sets have one partition each")
}
