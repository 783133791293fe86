package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestRestoreFromBackupUnderFaults restores a cluster while machines, coordinators and the bucket fail from the very
// start.
func TestRestoreFromBackupUnderFaults(t *testing.T) {
	first := firstSeed()
	limit := *budget / 8
	for start, n := time.Now(), uint64(0); n == 0 || *seed == 0 && time.Since(start) < limit; n++ {
		c := Random(first + n)
		// Snapshots are off because they need a cluster that is already serving.
		c.Duration, c.Restored, c.Cuts = 15*time.Second, true, false
		c.Faults = generateSchedule(c)
		random := rand.New(rand.NewPCG(c.Seed, 7))
		for at := time.Duration(0); at < warmUp; at += between(random, time.Millisecond, time.Second) {
			kind := []string{
				"crash", "crash at a disk operation", "kill", "coordinator crash", "second coordinator", "power loss of all",
			}[random.IntN(6)]
			c.Faults = append(c.Faults, Fault{
				At: at, Kind: kind, Machine: random.IntN(16), N: random.IntN(1 << 20), For: between(random, time.Millisecond, time.Second),
			})
		}
		if *seed != 0 {
			c.Log = t.Output()
		}
		requireNoFailure(t, Run(c))
	}
}
