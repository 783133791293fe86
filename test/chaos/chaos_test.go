//go:build linux

package chaos

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/binaries"
	"github.com/ringkv/ringkv/test/clients"
	"github.com/ringkv/ringkv/test/seeds"
)

var (
	budget   = flag.Duration("budget", 0, "how long to inject faults; 0 skips the long tests")
	seedFlag = flag.Uint64("seed", 0, "seed of the fault schedule; 0 uses RINGKV_SEED or picks a new one")
	complete = flag.Bool("complete", false, "fail if a kind of fault was never injected, after extending the run to at most twice the budget")
	prebuilt = flag.String("binaries", "", "test kvnode and kvctl in this directory, an absolute path, instead of building them")
)

// outputDir holds a run's report, logs and volumes.
const outputDir = "../../build/chaos"

// binDir returns the directory of the binaries under test.
func binDir() string { return cmp.Or(*prebuilt, filepath.Join(outputDir, "bin")) }

// sandboxError is the reason why the sandbox is unavailable, if it is.
var sandboxError error

func TestMain(m *testing.M) {
	flag.Parse()
	if *budget == 0 {
		os.Exit(m.Run())
	}
	if !inSandbox() {
		if err := prepare(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		code, err := runInSandbox()
		if err == nil {
			os.Exit(code)
		}
		sandboxError = err
	} else if err := enterSandbox(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// prepare removes the output of an earlier run and builds the binaries under test.
func prepare() error {
	if err := os.MkdirAll(outputDir, 0o755); err != nil {
		return err
	}
	// The lock is held until this process exits, because concurrent runs would delete each other's volumes.
	if _, err := (vfs.OS{}).Lock(outputDir + ".lock"); err != nil {
		return err
	}
	if err := os.RemoveAll(outputDir); err != nil || *prebuilt != "" {
		return err
	}
	// A run restarts nodes for a long time. Hard links keep its binaries when the shared ones are rebuilt.
	shared, err := binaries.Dir()
	if err != nil {
		return err
	}
	own := filepath.Join(outputDir, "bin")
	return errors.Join(os.MkdirAll(own, 0o755),
		os.Link(filepath.Join(shared, "kvnode"), filepath.Join(own, "kvnode")),
		os.Link(filepath.Join(shared, "kvctl"), filepath.Join(own, "kvctl")))
}

func TestPromisesHoldUnderFaults(t *testing.T) {
	if *budget == 0 {
		t.Skip("long-running: use make chaos")
	}
	c := newChaos(t)
	c.runRounds(t)
	c.finish(t, "")
}

func TestNothingGrowsForever(t *testing.T) {
	if *budget == 0 {
		t.Skip("long-running: use make soak")
	}
	c := newChaos(t)
	c.soak = newSoak(t, c)
	c.runRounds(t)
	c.finish(t, c.soak.finish())
}

// runRounds starts the cluster and the load, and runs rounds of faults until the time budget is spent.
func (c *chaos) runRounds(t *testing.T) {
	ctx := t.Context()
	require.NoError(t, c.start(ctx, nodes-1, partitions))
	c.logf("the cluster serves")
	if c.soak != nil {
		require.NoError(t, c.soak.start(ctx))
	}
	target := clients.Cluster{Partitions: partitions, Addresses: c.addresses, Now: c.now, Problem: c.problem}
	c.load, c.mixed = clients.New(target, c.seed), clients.NewMixed(target, c.seed)
	c.mixed.Pause = mixedPause
	loadCtx, stopLoad := context.WithCancel(ctx)
	var loaded sync.WaitGroup
	loaded.Go(func() { c.load.Run(loadCtx) })
	loaded.Go(func() { c.mixed.Run(loadCtx) })
	if c.soak != nil {
		loaded.Go(func() { c.soak.runCatalog(loadCtx) })
	}
	require.NoError(t, c.scaleUp())
	for number := 1; c.wantsAnotherRound() && c.round(ctx, number); number++ {
	}
	stopLoad()
	loaded.Wait()
	for _, k := range c.pendingKinds() {
		if *complete {
			c.problem("the fault %q was never injected", k.name)
		}
	}
}

// wantsAnotherRound reports whether the run should continue.
func (c *chaos) wantsAnotherRound() bool {
	now := c.now()
	return now < *budget || *complete && now < 2**budget && len(c.pendingKinds()) > 0
}

func newChaos(t *testing.T) *chaos {
	dir, err := filepath.Abs(outputDir)
	require.NoError(t, err)
	programs, err := filepath.Abs(binDir())
	require.NoError(t, err)
	c := &chaos{
		seed: *seedFlag, dir: dir, binaries: programs, counts: map[string]int{}, numbers: map[int]bool{}, states: map[stateKey]string{},
		startTime: time.Now(), print: func(line string) { fmt.Println(line) },
	}
	if c.seed == 0 {
		c.seed = seeds.Pick(t)
	}
	c.caps = probeCapabilities(sandboxError, filepath.Join(dir, "try"))
	c.logf("seed %d: reproduce with -seed %d", c.seed, c.seed)
	for _, line := range c.caps.missing() {
		c.logf("%s", line)
	}
	if *complete {
		require.Empty(t, c.caps.missingRequired(), "-complete requires root, iproute2 and iptables")
	}
	if c.caps.noSandbox == "" {
		c.network, err = newNetwork(func(err error) { c.problem("the network: %v", err) })
	} else {
		c.basePort, err = localcluster.FreePort(2 * nodes)
	}
	require.NoError(t, err)
	t.Cleanup(c.close)
	return c
}

// finish checks the results and writes the report.
func (c *chaos) finish(t *testing.T, usage string) {
	ctx := t.Context()
	if len(c.problems) == 0 {
		if err := c.load.ReadBack(ctx); err != nil {
			c.problem("%v", err)
		}
		if err := c.mixed.Check(ctx); err != nil {
			c.problem("%v", err)
		}
		if missing := c.mixed.Summary.Missing(); *complete && len(missing) > 0 {
			c.problem("the mixed workload never succeeded with %q", missing)
		}
		if err := c.awaitConvergence(ctx); err != nil {
			c.problem("%v", err)
		}
	}
	c.logf("checking the histories")
	report := c.report(c.load.Check(), usage)
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "report.md"), []byte(report), 0o644))
	fmt.Println(report)
	require.Empty(t, c.problems, "seed %d; logs and report are in %s", c.seed, c.dir)
}
