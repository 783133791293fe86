package sim

import (
	"flag"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var withTiering = flag.Bool("tiering", false, "give every new seed so little memory that most values are cold")

// tieringConfig derives a configuration from seed and enables tiering. A third of the runs split and merge partitions.
func tieringConfig(seed uint64) Config {
	c := withMixed(Random(seed))
	if seed%3 == 0 {
		c = mergeConfig(seed)
		c.Fewest = seed%9 == 0
	}
	c.Tiering, c.Duration = true, min(c.Duration, 30*time.Second)
	return c
}

func TestTieringSurvivesCrashesAndDamagedFiles(t *testing.T) {
	c := Config{Seed: 2, Machines: 3, Partitions: 2, Replicas: 3, Duration: 19 * time.Second, Tiering: true, Mixed: true}
	for i := range 3 { // in each way
		at := warmUp + time.Duration(i)*5*time.Second
		c.Faults = append(c.Faults,
			Fault{At: at, Kind: valueFileDamage, Machine: i % 2, N: 300 + i, For: 500 * time.Millisecond},
			Fault{At: at + 3*time.Second, Kind: fileCrash, Peer: i, N: 1 + 8*i, For: 100 * time.Millisecond})
	}
	r := Run(c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Positive(t, r.Tiering.Damaged)
	require.Positive(t, r.Tiering.FileCrashes)
	require.Positive(t, r.Tiering.ColdReads)
	require.Positive(t, r.Tiering.DeletedFiles)
}

// TestTieringMergesPartitionsUnderLoad copies cold values for longer than a partition keeps its log by itself.
func TestTieringMergesPartitionsUnderLoad(t *testing.T) {
	c := Config{Seed: 1, Machines: 1, Partitions: 1, Replicas: 1, Duration: 12 * time.Second, Faults: []Fault{}}
	c.Tiering, c.Splits, c.Merges = true, true, true
	var log strings.Builder
	c.Log = &log
	r := Run(c)
	require.Empty(t, regexp.MustCompile(`a merge is postponed.*`).FindAllString(log.String(), 3))
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Positive(t, r.Merges)
}

func TestTieringIsDeterministic(t *testing.T) {
	c := Config{Seed: 1, Machines: 2, Partitions: 2, Replicas: 2, Duration: 6 * time.Second, FaultEvery: time.Second, Tiering: true}
	a, b := Run(c), Run(c)
	require.Nil(t, a.Failure, "%+v", a.Failure)
	require.Positive(t, a.Tiering.ColdReads)
	require.Equal(t, a.Trace, b.Trace)
}
