package sim

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var withStandby = flag.Bool("standby", false, "give every new seed a standby cluster")

// run is Run for any configuration. Two clusters need a synctest bubble.
func run(t *testing.T, c Config) (r Result) {
	if c.Standby == nil {
		return Run(c)
	}
	inBubble(t, func(*testing.T) { r = Run(c) })
	return r
}

// inBubble runs a simulation that has a bridge.
func inBubble(t *testing.T, simulate func(*testing.T)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // control changes hands all the time, which is slow between threads
	defer func() {
		// A process that is killed leaves its blocked goroutines behind, which synctest reports once the run has ended.
		if v := recover(); v != nil && !strings.Contains(fmt.Sprint(v), "main bubble goroutine has exited") {
			panic(v)
		}
	}()
	synctest.Test(t, simulate)
}

// runStandby runs a configuration with two clusters, which must not fail.
func runStandby(t *testing.T, c Config, s Standby) Result {
	t.Helper()
	c.Standby = &s
	r := run(t, c)
	require.Nil(t, r.Failure, "%+v", r.Failure)
	return r
}

// TestStandbyShowsOnlyConsistentPoints makes the logs of the partitions arrive at different times, and the standby apply them at
// different speeds.
func TestStandbyShowsOnlyConsistentPoints(t *testing.T) {
	c := Config{Seed: 1, Machines: 2, Partitions: 4, Replicas: 1, Duration: 15 * time.Second, Faults: []Fault{
		{At: warmUp, Kind: bucketSlow, For: 5 * time.Second}, {At: warmUp, Kind: "slow disk", OnStandby: true, N: 90, For: 12 * time.Second},
	}}
	require.Greater(t, runStandby(t, c, Standby{Machines: 2, Replicas: 1, Bucket: true, Steady: true}).Standby.StaleReads, 100)
}

func TestStandbySurvivesACrashAfterEachStep(t *testing.T) {
	c := Config{Seed: 1, Machines: 3, Partitions: 4, Replicas: 3, Duration: 25 * time.Second}
	for _, step := range replicationSteps {
		c.Faults = append(c.Faults, Fault{At: warmUp, Kind: stepCrash, Step: step, For: 100 * time.Millisecond})
	}
	r := runStandby(t, c, Standby{Machines: 1, Replicas: 1, Direct: true})
	require.Len(t, r.Standby.StepCrashes, len(replicationSteps))
	require.Greater(t, r.Standby.StaleReads, 100)
}

// TestStandbyFollowsMergesWhileBucketIsDown needs the primary to keep a merged partition until its log is archived.
func TestStandbyFollowsMergesWhileBucketIsDown(t *testing.T) {
	c := Config{Seed: 1, Machines: 2, Partitions: 1, Replicas: 2, Duration: 12 * time.Second, Splits: true, Merges: true}
	c.Faults = []Fault{{At: warmUp, Kind: bucketUnreachable, For: 5 * time.Second}}
	r := runStandby(t, c, Standby{Machines: 1, Replicas: 1, Bucket: true})
	require.Positive(t, r.Merges)
	require.Positive(t, r.Standby.Switchovers)
}

// TestStandbyFailsOverFromIsolatedPrimary loses writes, because the former primary keeps serving its clients.
func TestStandbyFailsOverFromIsolatedPrimary(t *testing.T) {
	for _, maxLoss := range []bool{false, true} {
		c := Config{Seed: 1, Machines: 1, Partitions: 4, Replicas: 1, Duration: 8 * time.Second, Faults: []Fault{}}
		if maxLoss {
			c.Duration += 15 * time.Second // the isolation must outlast the lease
		}
		r := runStandby(t, c, Standby{Machines: 1, Replicas: 1, Direct: true, MaxLoss: maxLoss, Steady: true, Failover: regionCut})
		require.Equal(t, 1, r.Standby.Failovers)
		require.Positive(t, r.Lost)
	}
}

// TestStandbyTakesACopyAfterAGapInTheArchivedLog makes the primary delete entries that it could not archive.
func TestStandbyTakesACopyAfterAGapInTheArchivedLog(t *testing.T) {
	c := Config{Seed: 1, Machines: 1, Partitions: 1, Replicas: 1, Duration: 15 * time.Second, Faults: []Fault{
		{At: warmUp, Kind: bucketUnreachable, For: 10 * time.Second}, {At: warmUp, Kind: "full disk", For: 10 * time.Second},
	}}
	r := runStandby(t, c, Standby{Machines: 1, Replicas: 1, Bucket: true}).Standby
	require.True(t, r.TookCopy)
	require.Positive(t, r.Switchovers)
}
