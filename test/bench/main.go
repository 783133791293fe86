//go:build linux

// Command bench compares ringkv with Redis, Valkey and etcd. It runs them in turn on the same machine and disk, for
// several rounds, and writes the results to docs/performance.md and a full report. Start it with `make bench-peers`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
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
	// scaleKeys is the number of keys in the splits and scale groups.
	scaleKeys int
	// cacheMiB is the memory limit in the cache and eviction groups.
	cacheMiB int
	// tieringMiB is the memory limit in the tiering group.
	tieringMiB int
	// partitionMiB is the size of the data in the big-partition group.
	partitionMiB int
	// searchKeys and vectors are the sizes of the largest indexes in the search and vectors groups.
	searchKeys, vectors int
	// collection limits the large group to one type; empty means all.
	collection string

	kvnode, etcd, etcdLoad string // binaries
	redis, valkey          string // binaries
	kvrocks, fio           string // binaries
	python                 string // a binary that can import hnswlib
	postgres               string // the directory of the binaries
	fashionMNIST           string // the directory of the images
	otherKvnode            string // a second kvnode binary
	partitions             int    // 0 means the default
	dir                    string // data and logs; on the disk that is to be measured
	docs                   string // the manual's directory
	npm                    string // the directory with node_modules
	port                   int    // the first port of ringkv clusters; 0 selects free ones
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == loadCommand {
		os.Exit(exitStatus(serveLoad(os.Args[2:])))
	}
	if len(os.Args) > 3 && os.Args[1] == bareCommand {
		os.Exit(exitStatus(serveBare(os.Args[2], os.Args[3], os.Args[4:])))
	}
	if len(os.Args) == 4 && os.Args[1] == proxyCommand {
		os.Exit(exitStatus(serveProxy(os.Args[2], os.Args[3])))
	}
	var s settings
	flag.StringVar(&s.only, "only", "",
		"comma-separated groups to measure: "+strings.Join(groupNames(), " ")+" (default: all but "+strings.Join(optionalGroupNames(), " ")+")")
	flag.IntVar(&s.rounds, "rounds", 3, "number of times to start and measure each system")
	flag.DurationVar(&s.time, "time", 2*time.Second, "duration of each throughput measurement")
	flag.IntVar(&s.kills, "kills", 20, "number of leaders to kill in each system")
	flag.IntVar(&s.restartKeys, "restart-keys", 5_000_000, "number of keys in the restart group")
	flag.IntVar(&s.maxKeys, "memory-keys", 10_000_000, "largest number of keys in the memory group")
	flag.IntVar(&s.scaleKeys, "scale-keys", 1_000_000, "number of keys in the splits and scale groups")
	flag.IntVar(&s.cacheMiB, "cache-mib", 64, "memory limit in the cache and eviction groups, in MiB; the traces scale with it")
	flag.IntVar(&s.tieringMiB, "tiering-mib", 128, "memory limit in the tiering group, in MiB; the data is ten times as large")
	flag.IntVar(&s.partitionMiB, "partition-mib", 4096, "size of the data in the big-partition group, in MiB; needs five times as much memory")
	flag.IntVar(&s.searchKeys, "search-keys", 1_000_000, "number of keys in the largest index of the search group")
	flag.IntVar(&s.vectors, "vectors", 60_000, "number of images in the vectors group")
	flag.StringVar(&s.collection, "collection", "", "limit the large group to one type: hash, list, set or 'sorted set'")
	flag.StringVar(&s.kvnode, "kvnode", "bin/kvnode", "path of kvnode")
	flag.StringVar(&s.otherKvnode, "beside", "", "path of a second kvnode to compare with in the costs group")
	flag.IntVar(&s.partitions, "partitions", 0, "number of partitions in the costs group; 0 means the default")
	flag.StringVar(&s.etcd, "etcd", "", "path of etcd; if empty, etcd is not measured")
	flag.StringVar(&s.etcdLoad, "etcd-load", "", "path of the load generator in test/bench/etcd")
	flag.StringVar(&s.redis, "redis", "redis-server", "path of redis-server")
	flag.StringVar(&s.valkey, "valkey", "", "path of valkey-server; if empty, Valkey is not measured")
	flag.StringVar(&s.kvrocks, "kvrocks", "", "path of kvrocks for the documents and tiering groups; optional for tiering")
	flag.StringVar(&s.postgres, "postgres", "",
		"absolute path of the bin directory of PostgreSQL with pgvector, for the search and vectors groups")
	flag.StringVar(&s.python, "python", "", "path of a Python that has hnswlib, for the vectors group")
	flag.StringVar(&s.fashionMNIST, "fashion-mnist", "/usr/share/datasets/fashion-mnist", "directory of the images for the vectors group")
	flag.StringVar(&s.fio, "fio", "", "path of fio for the tiering group; if empty, the disk is not measured")
	flag.StringVar(&s.dir, "dir", "build/bench", "directory for data, logs and the full report, on the disk to measure")
	flag.StringVar(&s.docs, "docs", "docs", "directory of the manual")
	flag.StringVar(&s.npm, "npm", "build/compat", "directory in which BullMQ is installed")
	flag.IntVar(&s.port, "port", 0, "first port of the ringkv cluster, for groups that run only one at a time; 0 selects free ports")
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
	{name: scaledBack, measure: measureScaledBack},
	{name: types, measure: measureTypes},
	{name: applications, measure: measureApplications},
	{name: documentsGroup, measure: measureDocuments, optional: true},
	{name: searchGroup, measure: measureSearch, optional: true},
	{name: vectorsGroup, measure: measureVectors, optional: true},
	{name: "secure", measure: measureSecure},
	{name: "backups", measure: measureBackups},
	{name: standbyGroup, measure: measureStandby, optional: true},
	{name: limits, measure: measureLimits, optional: true},
	{name: costs, measure: measureCosts, optional: true},
	{name: "forward", measure: measureForwarding, optional: true},
	{name: "memory", measure: measureMemory},
	{name: cacheGroup, measure: measureFullCache},
	{name: evictionGroup, measure: measureEviction, optional: true},
	{name: tieringGroup, measure: measureTiering, optional: true},
	{name: "restart", measure: measureRestart},
	{name: "pauses", measure: measurePauses, optional: true},
	{name: "kills", measure: measureKills},
	{name: "drain", measure: measureDrain},
	{name: "idle", measure: measureIdle},
	{name: splits, measure: measureSplits, optional: true},
	{name: scale, measure: measureScale, optional: true},
	{name: bigPartition, measure: measureBigPartition, optional: true},
	{name: "growth", measure: measureGrowth, optional: true},
	{name: large, measure: measureLarge, optional: true},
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
	results       *results
	startedSeries map[string]bool // series that have points from this run
}

func (s *settings) run(ctx context.Context) (err error) {
	chosen, err := s.selectedGroups()
	if err != nil {
		return err
	}
	if s.time <= 0 || min(s.rounds, s.kills, s.restartKeys, s.maxKeys, s.scaleKeys, s.cacheMiB, s.tieringMiB, s.partitionMiB) < 1 {
		return errors.New("rounds, time, kills, keys and memory limits must be positive")
	}
	if s.searchKeys < minSearchKeys || s.vectors < neighborCount {
		return fmt.Errorf("-search-keys must be at least %d, and -vectors at least %d", minSearchKeys, neighborCount)
	}
	if s.collection != "" && !slices.ContainsFunc(largeKinds, func(k largeKind) bool { return k.name == s.collection }) {
		return fmt.Errorf("unknown collection type %q: choose hash, list, set or 'sorted set'", s.collection)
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
