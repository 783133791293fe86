package sim

import (
	"flag"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/mixed"
)

var onlyMixed = flag.Bool("mixed", false, "give every new seed the mixed workload, instead of the optional loads")

// withMixed adds the mixed workload to every second seed. Random does not, so that the fixed seeds of other tests keep
// producing the runs they were chosen for.
func withMixed(c Config) Config {
	c.SmallBlocks = c.Seed%3 != 0
	if *onlyMixed {
		c.Mixed, c.Loads, c.Interval, c.Segment = true, nil, false, 0
		c.Splits, c.Bursts = c.Splits || c.Seed%3 == 0, c.Seed%2 == 0
		return c
	}
	c.Mixed = c.Seed%2 == 0 && !c.Interval // with Interval, a power loss may lose acknowledged writes
	return c
}

// TestMixedWorkloadIsStrictlySerializable runs fixed seeds without faults, since bugs in feature interactions do not
// need any.
func TestMixedWorkloadIsStrictlySerializable(t *testing.T) {
	var all mixed.Summary
	for seed, partitions := range []int{1, 4, 4} {
		c := Config{Seed: uint64(seed), Machines: 4, Partitions: partitions, Replicas: 3, Duration: 20 * time.Second}
		c.Mixed, c.Faults = true, []Fault{}
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			r := Run(c)
			all.Add(r.Mixed)
			if r.Failure != nil {
				t.Fatal(r.Failure.Message)
			}
		})
	}
	t.Log(all)
	require.Empty(t, all.Missing())
	require.Zero(t, all.Undecided)
	require.Greater(t, all.Answered, 50*(all.Refused+all.Unknown))
}

// TestMixedWorkloadIsDeterministic fails if the Redis server uses a goroutine, timer or random source that the
// simulation does not control.
func TestMixedWorkloadIsDeterministic(t *testing.T) {
	c := Config{Seed: 1, Machines: 4, Partitions: 4, Replicas: 3, FaultEvery: time.Second, Mixed: true}
	c.Duration = long.Pick(8*time.Second, 20*time.Second)
	a, b := Run(c), Run(c)
	require.Nil(t, a.Failure, "%+v", a.Failure)
	require.Positive(t, a.Mixed.Answered)
	require.Equal(t, a.Mixed, b.Mixed)
	require.Equal(t, a.Trace, b.Trace)
}

func TestMixedWorkloadKeepsItsOrderInSplitsAndMerges(t *testing.T) {
	for seed := range uint64(long.Pick(1, 6)) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			r := Run(Config{
				Seed: seed, Machines: 4, Partitions: 1, Replicas: 3, Duration: 20 * time.Second, Faults: []Fault{},
				Mixed: true, Bursts: true, Splits: true, Merges: true,
			})
			require.Nil(t, r.Failure, "%+v", r.Failure)
			require.Positive(t, r.Merges)
		})
	}
}
