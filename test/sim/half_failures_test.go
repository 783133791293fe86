package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// hundredfold is the Fault.N that makes a slow disk take a hundred times as long.
const hundredfold = 90

// Each machine has the fault in turn, so each leader meets it.
func TestEveryCallSucceedsBesideOneSickDisk(t *testing.T) {
	const lasts, every = 6 * time.Second, 10 * time.Second
	for _, kind := range []string{hungDisk, slowDisk} {
		for seed := range long.Pick[uint64](2, 12) {
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) {
				c := Config{Seed: seed + 1, Machines: 3, Partitions: 1, Replicas: 3, Duration: warmUp + 3*every}
				if seed%2 == 1 { // with transactions across partitions, and a machine that joins during the first fault
					c.Machines, c.Partitions = 4, 2
					c.Faults = []Fault{{At: warmUp + time.Second, Kind: scaleUp}}
				}
				for i := range 3 {
					c.Faults = append(c.Faults, Fault{At: warmUp + time.Duration(i)*every, Kind: kind, Machine: i, For: lasts, N: hundredfold})
				}
				r := Run(c)
				require.Nil(t, r.Failure, "%+v", r.Failure)
				require.Empty(t, r.Availability.Failures)
				require.Less(t, r.Availability.Slowest, 3*time.Second)
			})
		}
	}
}

func TestLeadershipStaysIfAllDisksAreSlow(t *testing.T) {
	c := Config{Seed: 1, Machines: 3, Partitions: 1, Replicas: 3, Duration: long.Pick(time.Minute, 10*time.Minute)}
	for i := range c.Machines {
		c.Faults = append(c.Faults, Fault{At: warmUp, Kind: slowDisk, Machine: i, For: c.Duration, N: hundredfold})
	}
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.LessOrEqual(t, r.Availability.Term, uint64(3), "the first leader has term 2, and its disk may be the first to show the fault")
}

// The transport moves its streams to a relay when a link stops delivering, so nodes see a broken link as one pause, and a lossy one as a
// pause at each return. The simulated network has no relays, so this test has only the pauses.
func TestEveryCallSucceedsBesideOneBrokenLink(t *testing.T) {
	const untilRelayed, every = 900 * time.Millisecond, 3 * time.Second
	for _, kind := range []string{"cut", "one-way cut"} {
		for seed := range long.Pick[uint64](1, 12) {
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) {
				c := Config{Seed: seed + 1, Machines: 6, Partitions: 2, Replicas: 3, Duration: warmUp + 10*every}
				if seed%2 == 1 {
					c.Faults = []Fault{{At: warmUp + time.Second, Kind: scaleUp}}
				}
				for i := range 10 {
					c.Faults = append(c.Faults, Fault{At: warmUp + time.Duration(i)*every, Kind: kind, Machine: i, Peer: i + 1 + i/2, For: untilRelayed})
				}
				r := Run(c)
				require.Nil(t, r.Failure, "%+v", r.Failure)
				require.Empty(t, r.Availability.Failures)
				require.Less(t, r.Availability.Slowest, 3*time.Second)
			})
		}
	}
}
