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

// requireAvailable runs a cluster, and checks that every call has succeeded in time.
func requireAvailable(t *testing.T, c Config) Result {
	if *seed != 0 {
		c.Log = t.Output()
	}
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Empty(t, r.Availability.Failures)
	require.Less(t, r.Availability.Slowest, 3*time.Second)
	t.Logf("the slowest call took %v", r.Availability.Slowest)
	return r
}

// seeds returns the first n seeds from -first, or the one from -seed.
func seeds(n int) (all []uint64) {
	if *seed != 0 {
		return []uint64{*seed}
	}
	for i := range n {
		all = append(all, max(*begin, 1)+uint64(i))
	}
	return all
}

// Each machine has the fault in turn, so each leader meets it.
func TestEveryCallSucceedsBesideOneSickMachine(t *testing.T) {
	for _, h := range []struct {
		kind    string
		lasts   time.Duration
		seeds   int    // in a short run
		finding string // of the health model, for a machine's name
	}{
		{hungDisk, 6 * time.Second, 2, "the disk of %s does not respond"},
		{slowDisk, 6 * time.Second, 2, ""}, // it is reported after ten seconds
		{hungReads, 4 * time.Second, 1, "the disk of %s does not respond"},
		{throttled, 8 * time.Second, 1, "commands wait for a CPU on %s"},
	} {
		for _, seed := range seeds(long.Pick(h.seeds, 12)) {
			t.Run(fmt.Sprint(h.kind, "/", seed), func(t *testing.T) {
				every := h.lasts + 4*time.Second
				c := Config{Seed: seed, Machines: 3, Partitions: 1, Replicas: 3, Duration: warmUp + 3*every, Tiering: h.kind == hungReads}
				if seed%2 == 0 { // with transactions across partitions, and a machine that joins during the first fault
					c.Machines, c.Partitions = 4, 2
					c.Faults = []Fault{{At: warmUp + time.Second, Kind: scaleUp}}
				}
				if c.Tiering && seed%4 > 1 {
					c.Loads = []string{"wide", "collections", "once"}
				}
				for i := range 3 {
					c.Faults = append(c.Faults, Fault{At: warmUp + time.Duration(i)*every, Kind: h.kind, Machine: i, For: h.lasts, N: hundredfold})
				}
				r := requireAvailable(t, c)
				if h.finding != "" { // some machines have no replicas, or no cold values
					require.Regexp(t, fmt.Sprintf(h.finding, "n[0-2]"), r.Availability.Findings)
					require.NotRegexp(t, fmt.Sprintf(h.finding, "n[3-9]"), r.Availability.Findings)
				}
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
				requireAvailable(t, c)
			})
		}
	}
}
