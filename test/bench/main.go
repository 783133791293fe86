//go:build linux

// Command bench compares ringkv with Redis, Valkey and etcd. It runs them in turn on the same machine and disk, for
// several rounds, and writes the results to docs/performance.md and a full report. Start it with `make bench-peers`.
// With -width, as in `make bench-width`, it compares the CPU time of every command instead.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// settings are the command-line flags.
type settings struct {
	only        string
	rounds      int
	time        time.Duration
	kills       int
	restartKeys int
	maxKeys     int
	// tieringMiB is the memory limit in the tiering group.
	tieringMiB int
	// partitionMiB is the size of the data in the big-partition group.
	partitionMiB int

	width bool   // see widthRun
	cases string // selects its cases
	seed  uint64 // of its sizes and data

	kvnode, etcd, etcdLoad string // binaries
	redis, valkey          string // binaries
	dir                    string // data and logs; on the disk that is to be measured
	docs                   string // the manual's directory
	npm                    string // the directory with node_modules
	port                   int    // the first port of ringkv clusters; 0 selects free ones
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == loadCommand {
		os.Exit(exitStatus(serveLoad(os.Args[2:])))
	}
	var s settings
	flag.StringVar(&s.only, "only", "",
		"comma-separated groups to measure: "+strings.Join(groupNames(), " ")+" (default: all but "+strings.Join(optionalGroupNames(), " ")+")")
	flag.IntVar(&s.rounds, "rounds", 3, "number of times to start and measure each system")
	flag.DurationVar(&s.time, "time", 2*time.Second, "duration of each throughput measurement")
	flag.IntVar(&s.kills, "kills", 20, "number of leaders to kill in each system")
	flag.IntVar(&s.restartKeys, "restart-keys", 5_000_000, "number of keys in the restart group")
	flag.IntVar(&s.maxKeys, "memory-keys", 10_000_000, "largest number of keys in the memory group")
	flag.IntVar(&s.tieringMiB, "tiering-mib", 128, "memory limit in the tiering group, in MiB; the data is ten times as large")
	flag.IntVar(&s.partitionMiB, "partition-mib", 4096, "size of the data in the big-partition group, in MiB; needs five times as much memory")
	flag.StringVar(&s.kvnode, "kvnode", "bin/kvnode", "path of kvnode")
	flag.StringVar(&s.etcd, "etcd", "", "path of etcd; if empty, etcd is not measured")
	flag.StringVar(&s.etcdLoad, "etcd-load", "", "path of the load generator in test/bench/etcd")
	flag.StringVar(&s.redis, "redis", "redis-server", "path of redis-server")
	flag.StringVar(&s.valkey, "valkey", "", "path of valkey-server; if empty, Valkey is not measured")
	flag.StringVar(&s.dir, "dir", "build/bench", "directory for data, logs and the full report, on the disk to measure")
	flag.StringVar(&s.docs, "docs", "docs", "directory of the manual")
	flag.StringVar(&s.npm, "npm", "build/compat", "directory in which BullMQ is installed")
	flag.IntVar(&s.port, "port", 0, "first port of the ringkv cluster, for groups that run only one at a time; 0 selects free ports")
	flag.BoolVar(&s.width, "width", false, "measure the CPU time of every command, instead of the groups")
	flag.StringVar(&s.cases, "cases", "", `with -width, a regular expression that selects cases by "SUITE: CASE"`)
	flag.Uint64Var(&s.seed, "seed", uint64(rand.Uint32()), "with -width, the seed of the sizes and the data")
	render := flag.Bool("render", false, "regenerate the page from the stored results, without measuring")
	flag.Parse()
	if *render {
		r, err := loadResults(s.docs)
		if err == nil {
			err = r.publish(s.docs)
		}
		os.Exit(exitStatus(err))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(exitStatus(s.run(ctx)))
}

func exitStatus(err error) int {
	if err == nil {
		return 0
	}
	fmt.Fprintln(os.Stderr, "bench:", err)
	return 1
}

// group is a set of measurements that -only can select.
type group struct {
	name     string
	optional bool // measured only if -only names it
	measure  func(context.Context, *run) error
}

// groups lists all groups in execution order.
var groups = []group{
	{name: "rf1", measure: measureOneNode},
	{name: commandsGroup, measure: measureCommands},
	{name: "rf3", measure: measureThreeNodes},
	{name: layouts, measure: measureLayouts},
	{name: spanning, measure: measureSpanning},
	{name: scalingGroup, measure: measureScaling, optional: true},
	{name: standbyGroup, measure: measureStandby, optional: true},
	{name: "memory", measure: measureMemory},
	{name: tieringGroup, measure: measureTiering, optional: true},
	{name: "restart", measure: measureRestart},
	{name: "kills", measure: measureKills},
	{name: "drain", measure: measureDrain},
	{name: bigPartition, measure: measureBigPartition, optional: true},
}

func groupNames() (names []string) {
	for _, g := range groups {
		names = append(names, g.name)
	}
	return names
}

func optionalGroupNames() (names []string) {
	for _, g := range groups {
		if g.optional {
			names = append(names, g.name)
		}
	}
	return names
}

// selectedGroups returns the groups to measure.
func (s *settings) selectedGroups() ([]group, error) {
	var out []group
	if s.only == "" {
		for _, g := range groups {
			if !g.optional {
				out = append(out, g)
			}
		}
		return out, nil
	}
	for name := range strings.SplitSeq(s.only, ",") {
		i := slices.IndexFunc(groups, func(g group) bool { return g.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown group %q: choose from %s", name, strings.Join(groupNames(), " "))
		}
		out = append(out, groups[i])
	}
	return out, nil
}

// run is the state of a run in progress.
type run struct {
	settings
	results *results
}

func (s *settings) run(ctx context.Context) (err error) {
	chosen, err := s.selectedGroups()
	if err != nil {
		return err
	}
	if s.time <= 0 || min(s.rounds, s.kills, s.restartKeys, s.maxKeys, s.tieringMiB, s.partitionMiB) < 1 {
		return errors.New("rounds, time, kills, keys and memory limits must be positive")
	}
	if s.dir, err = filepath.Abs(s.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		return err
	}
	machine, err := describeMachine(ctx, s)
	if err != nil {
		return err
	}
	r := &run{settings: *s}
	if r.results, err = loadResults(s.docs); err != nil {
		return err
	}
	r.results.Machine = machine
	fmt.Println(machine)
	if s.width {
		return r.measureWidth(ctx)
	}
	var errs []error
	for _, g := range chosen {
		startTime := time.Now()
		fmt.Printf("== %s\n", g.name)
		// Results are saved after each group, so a later failure does not lose them.
		if err := g.measure(ctx, r); err != nil {
			fmt.Fprintf(os.Stderr, "bench: %s: %v\n", g.name, err)
			errs = append(errs, fmt.Errorf("%s: %w", g.name, err))
		} else {
			r.results.dropOlder(g.name, startTime)
		}
		if err := errors.Join(r.results.publish(s.docs), r.results.writeReport(s.dir)); err != nil {
			return err
		}
		if ctx.Err() != nil {
			break
		}
		fmt.Printf("== %s took %s\n", g.name, time.Since(startTime).Round(time.Second))
	}
	return errors.Join(errs...)
}
