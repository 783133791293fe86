package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestMembershipChangeSurvivesPowerLossOfAllNodes cuts the power to all machines right after a membership change is
// applied, before any replica has persisted its commit index. internal/kv/replication/replica/hardstate.go explains why restarting
// with the older configuration is safe.
func TestMembershipChangeSurvivesPowerLossOfAllNodes(t *testing.T) {
	c := Config{Seed: 1, Machines: 5, Partitions: 2, Replicas: 3, Duration: long.Pick(35*time.Second, 2*time.Minute)}
	for i, at := 0, warmUp; at < c.Duration; i, at = i+1, at+8*time.Second {
		c.Faults = append(c.Faults,
			Fault{At: at, Kind: "power loss of all", N: 1 + 2*i, For: 200 * time.Millisecond},
			Fault{At: at + time.Millisecond, Kind: "replication factor", N: []int{4, 2, 1, 2}[i%4]})
	}
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Equal(t, len(c.Faults), r.Faults)
}

// TestReplicationFactorChangesFromAndToOneUnderFaults moves partitions between one replica and several under load and
// faults. A sole replica writes without consulting any peer, and must stop doing so in time.
func TestReplicationFactorChangesFromAndToOneUnderFaults(t *testing.T) {
	for seed := range long.Pick[uint64](1, 4) {
		c := Random(seed + 1)
		c.Machines, c.Partitions, c.Replicas, c.Interval, c.Segment = 4, 4, 1, false, 0
		c.Duration, c.FaultEvery = long.Pick(25*time.Second, time.Minute), 1500*time.Millisecond
		c.Faults = generateSchedule(c)
		for at := warmUp; at < c.Duration; at += 250 * time.Millisecond { // applies only while healthy
			wanted := []int{3, 1, 2, 1}[at/(5*time.Second)%4]
			c.Faults = append(c.Faults, Fault{At: at, Kind: "replication factor", N: wanted - 1})
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed+1, r.Failure)
	}
}
