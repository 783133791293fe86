package sim

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/mixed"
)

var (
	seed   = flag.Uint64("seed", 0, "run only this seed, with a trace; 0 tries new seeds")
	begin  = flag.Uint64("first", 0, "the first seed to try; 0 picks a new one")
	budget = flag.Duration("budget", long.Pick(0, time.Minute), "how long to try new seeds, in real time; 0: one fixed seed")
	file   = flag.String("schedule", "", "run only the schedule in this file, with a trace")
	shrink = flag.Duration("shrink", time.Minute, "how long to look for a shorter schedule of a failure")
)

// firstSeed returns the seed at which a randomized test starts. It is fixed unless there is a time budget.
func firstSeed() uint64 {
	if *budget == 0 {
		return cmp.Or(*seed, *begin, 6)
	}
	return cmp.Or(*seed, *begin, uint64(time.Now().UnixNano())%1e12)
}

// TestClustersKeepInvariantsUnderRandomFaults runs new seeds until the time budget is spent.
func TestClustersKeepInvariantsUnderRandomFaults(t *testing.T) {
	if *seed != 0 {
		c := selectedConfig(*seed)
		c.Log = t.Output()
		requireNoFailure(t, run(t, c))
		return
	}
	first, limit := firstSeed(), *budget
	if limit > maxProcessTime {
		runInChildProcesses(t, first, limit)
		return
	}
	var runs, faults, operations, checks int
	var simulated, recovery time.Duration
	silence := map[string]time.Duration{}
	var mixture mixed.Summary
	var switchovers, failovers, coldReads int
	start := time.Now()
	for ; runs == 0 || time.Since(start) < limit; runs++ {
		r := run(t, selectedConfig(first+uint64(runs)))
		requireNoFailure(t, r)
		mixture.Add(r.Mixed)
		switchovers, failovers, coldReads = switchovers+r.Standby.Switchovers, failovers+r.Standby.Failovers, coldReads+r.Tiering.ColdReads
		faults, operations, checks = faults+r.Faults, operations+r.Operations, checks+r.Checks
		simulated, recovery = simulated+r.Simulated, max(recovery, r.Recovery)
		for kind, d := range r.ReplyGaps {
			silence[kind] = max(silence[kind], d)
		}
	}
	t.Logf("seeds %d to %d: %v simulated in %v, %d faults, %d operations, "+
		"%d checks of applied entries, longest recovery %v; longest unavailability during faults: %v",
		first, first+uint64(runs)-1, simulated.Round(time.Second), time.Since(start).Round(time.Second), faults, operations, checks,
		recovery, silence)
	t.Logf("%d switchovers, %d failovers, %d reads of cold values; mixed workload: %v", switchovers, failovers, coldReads, mixture)
}

// maxProcessTime bounds the memory of a long test. The transactions of a killed node stay suspended, and keep their whole run in memory.
const maxProcessTime = time.Minute

// runInChildProcesses repeats the test in one process after another, each with its own seeds, until the budget is spent.
func runInChildProcesses(t *testing.T, first uint64, limit time.Duration) {
	const seedsPerProcess = 1_000_000
	for end := time.Now().Add(limit); time.Until(end) > time.Second; first += seedsPerProcess {
		child := exec.CommandContext(t.Context(), os.Args[0], slices.Concat(os.Args[1:], []string{
			"-test.run=^" + t.Name() + "$", fmt.Sprint("-first=", first), fmt.Sprint("-budget=", min(time.Until(end), maxProcessTime)),
		})...)
		child.Stdout = t.Output()
		child.Stderr = child.Stdout
		require.NoError(t, child.Run())
	}
}

// selectedConfig derives a configuration from seed, for the scenario that the flags select.
func selectedConfig(seed uint64) Config {
	switch {
	case *withStandby:
		c := RandomStandby(seed)
		c.Tiering = *withTiering
		return c
	case *withSearch:
		return searchConfig(seed)
	case *withTiering:
		return tieringConfig(seed)
	case seed%5 == 0 && !*onlyMixed:
		return resendsConfig(seed)
	}
	return withMixed(Random(seed))
}

// requireNoFailure fails the test if the run failed, and prints a shrunk schedule and the command that reproduces it.
func requireNoFailure(t *testing.T, r Result) {
	t.Helper()
	if r.Failure == nil {
		return
	}
	short := Shrink(r.Config, *shrink, func(c Config) Result { return run(t, c) })
	b, err := json.Marshal(short)
	require.NoError(t, err)
	t.Logf("the shortest schedule found (%d of %d faults); save it in test/sim/testdata:\n%s", len(short.Faults), len(r.Config.Faults), b)
	t.Fatalf("seed %d, at %v: %s\nAgain: go test ./test/sim -run '^%s$' -v -seed %d -mixed=%t -standby=%t -tiering=%t -search=%t",
		r.Config.Seed, r.Failure.At, r.Failure.Message, t.Name(), r.Config.Seed, *onlyMixed, *withStandby, *withTiering, *withSearch)
}

// TestOldFailuresDoNotRecur replays the schedules of past failures.
func TestOldFailuresDoNotRecur(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	if *file != "" {
		files = []string{*file}
	}
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			b, err := os.ReadFile(name)
			require.NoError(t, err)
			var c Config
			require.NoError(t, json.Unmarshal(b, &c))
			if *file != "" {
				c.Log = t.Output()
			}
			r := run(t, c)
			if r.Failure != nil {
				t.Fatalf("at %v: %s", r.Failure.At, r.Failure.Message)
			}
		})
	}
}

// TestSeedIsDeterministic runs each seed twice and expects identical traces.
func TestSeedIsDeterministic(t *testing.T) {
	for s := uint64(1); s <= long.Pick[uint64](1, 4); s++ {
		a, b := Run(Random(s)), Run(Random(s))
		require.Nil(t, a.Failure, "%+v", a.Failure)
		require.Positive(t, a.Faults)
		require.Equal(t, a.Trace, b.Trace, "seed %d", s)
		require.Equal(t, a.Events, b.Events, "seed %d", s)
	}
	a := Config{Seed: 1, Machines: 3, Partitions: 1, Replicas: 3, Duration: 5 * time.Second, Faults: []Fault{}}
	b := a
	b.Seed++
	require.NotEqual(t, Run(a).Trace, Run(b).Trace, "the trace must depend on the seed")
}

// TestClusterServesWithoutFaults checks that nearly all calls succeed when there are no faults, so that the other tests
// cannot pass vacuously.
func TestClusterServesWithoutFaults(t *testing.T) {
	r := Run(Config{Seed: 1, Machines: 4, Partitions: 4, Replicas: 3, Duration: 20 * time.Second, Faults: []Fault{}})
	require.Nil(t, r.Failure, "%+v", r.Failure)
	require.Greater(t, r.Operations, 1000)
	require.Greater(t, r.Answered, r.Operations*95/100)
	require.Less(t, r.Recovery, 5*time.Second)
}
