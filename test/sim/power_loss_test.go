package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestPowerLossOfAllNodesWithSyncIntervalLosesOnlyLogTail kills processes one by one, so that nodes sync at different
// times, and then cuts the power to all of them. The first nodes to restart continue from their own logs, and the last
// one may have a longer log.
func TestPowerLossOfAllNodesWithSyncIntervalLosesOnlyLogTail(t *testing.T) {
	cuts := 0
	for seed := range long.Pick[uint64](3, 8) {
		r := Run(Config{Seed: seed, Machines: 3, Partitions: 4, Replicas: 3, Interval: true, Segment: largeSegment, Duration: 12 * time.Second,
			Faults: []Fault{
				{At: 4*time.Second + time.Duration(seed)*70*time.Millisecond, Kind: "kill", Machine: 0, For: 50 * time.Millisecond},
				{At: 5*time.Second + time.Duration(seed)*130*time.Millisecond, Kind: "kill", Machine: 1, For: 50 * time.Millisecond},
				{At: 7*time.Second + time.Duration(seed)*190*time.Millisecond, Kind: "power loss of all", For: 3 * time.Second},
			}})
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		cuts += r.Lost
	}
	require.Positive(t, cuts, "the test must provoke the permitted loss of acknowledged writes")
}

// TestSingleNodePowerLossWithSyncIntervalLosesNothing checks that no write is lost while the other nodes stay up.
// Replicas that lost acknowledged entries are rebuilt.
func TestSingleNodePowerLossWithSyncIntervalLosesNothing(t *testing.T) {
	for seed := range long.Pick[uint64](1, 3) {
		random := rand.New(rand.NewPCG(seed, 2))
		c := Config{Seed: seed, Machines: 3, Partitions: 4, Replicas: 3, Interval: true, Duration: long.Pick(30*time.Second, time.Minute)}
		for at := warmUp; at < c.Duration; at += 15 * time.Second {
			c.Faults = append(c.Faults, Fault{
				At: at + between(random, 0, time.Second), Kind: "power loss of one", Machine: random.IntN(3), N: random.IntN(3), For: 3 * time.Second,
			})
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		require.Equal(t, len(c.Faults), r.Faults)
	}
}
