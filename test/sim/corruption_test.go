package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestReplicaWithLostLogTailDoesNotElectStaleLeader briefly isolates one replica, corrupts the log tail of one of the
// two that have the newest writes, and then isolates the other.
func TestReplicaWithLostLogTailDoesNotElectStaleLeader(t *testing.T) {
	for seed := range long.Pick[uint64](1, 2) {
		random := rand.New(rand.NewPCG(seed, 1))
		c := Config{Seed: seed, Machines: 3, Partitions: 1, Replicas: 3, Duration: long.Pick(100*time.Second, 3*time.Minute)}
		for at := warmUp; at < c.Duration; at += 12 * time.Second {
			order := random.Perm(3)
			rot := at + between(random, 20*time.Millisecond, 250*time.Millisecond)
			c.Faults = append(c.Faults,
				Fault{At: at, Kind: "isolation", Machine: order[0], N: 2, For: rot + 5*time.Millisecond - at},
				Fault{At: rot, Kind: "rot", Machine: order[1], N: random.IntN(1<<14)*64 + 1, For: 50 * time.Millisecond},
				Fault{At: rot + time.Millisecond, Kind: "isolation", Machine: order[2], N: 2, For: 4 * time.Second})
		}
		r := Run(c)
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		require.Greater(t, r.Faults, 20)
	}
}
