// Command bench measures ringkv beside Redis and etcd: in one run, on one machine,
// on one disk, started in turn, several rounds. What it finds goes into
// docs/performance.md and the pages that it links to. Start it with `make bench-peers`.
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

// settings are what the run is told.
type settings struct {
	only   string
	rounds int
	time   time.Duration
	kills  int
	keys   int
	most   int
	// scaleKeys is how many keys the cluster has that splits, or gets more nodes.
	scaleKeys int
	// collection is the only type of which the group large makes collections; empty: all.
	collection string

	kvnode, etcd, etcdLoad string // programs
	valkey                 string // the same
	beside                 string // another build of kvnode
	partitions             int    // 0: as many as a new cluster has
	dir                    string // data and logs; on the disk that is to be measured
	docs                   string // folder of the pages
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == loadCommand {
		os.Exit(status(serveLoad(os.Args[2:])))
	}
	if len(os.Args) > 3 && os.Args[1] == bareCommand {
		os.Exit(status(serveBare(os.Args[2], os.Args[3], os.Args[4:])))
	}
	if len(os.Args) == 4 && os.Args[1] == throughCommand {
		os.Exit(status(serveThrough(os.Args[2], os.Args[3])))
	}
	var s settings
	flag.StringVar(&s.only, "only", "", "groups to measure, separated by commas: "+strings.Join(groupNames(), " ")+" (default: all but "+strings.Join(onRequest(), " ")+")")
	flag.IntVar(&s.rounds, "rounds", 3, "how often each system is started and measured")
	flag.DurationVar(&s.time, "time", 2*time.Second, "how long each rate is measured")
	flag.IntVar(&s.kills, "kills", 20, "how many leaders are killed, of each system")
	flag.IntVar(&s.keys, "restart-keys", 5_000_000, "keys to restart with")
	flag.IntVar(&s.most, "memory-keys", 10_000_000, "most keys to measure memory with")
	flag.IntVar(&s.scaleKeys, "scale-keys", 1_000_000, "keys of the cluster that splits, or gets more nodes")
	flag.StringVar(&s.collection, "collection", "", "what the group large measures alone: hash, list, set or 'sorted set'")
	flag.StringVar(&s.kvnode, "kvnode", "bin/kvnode", "the kvnode to run")
	flag.StringVar(&s.beside, "beside", "", "another build of kvnode, whose costs are printed beside those of this one")
	flag.IntVar(&s.partitions, "partitions", 0, "partitions of the clusters whose costs are counted; 0 means the default")
	flag.StringVar(&s.etcd, "etcd", "", "the etcd to run; without one its columns stay empty")
	flag.StringVar(&s.etcdLoad, "etcd-load", "", "the program of test/bench/etcd")
	flag.StringVar(&s.valkey, "valkey", "", "a valkey-server, or a redis-server of 7.2 or later, that keeps three copies as well; without one its columns stay empty")
	flag.StringVar(&s.dir, "dir", "build/bench", "folder for data and logs, on the disk that is to be measured")
	flag.StringVar(&s.docs, "docs", "docs", "folder of the pages")
	render := flag.Bool("render", false, "measure nothing, and write the pages anew from what was measured before")
	flag.Parse()
	if *render {
		r, err := loadResults(s.docs)
		if err == nil {
			err = r.save(s.docs)
		}
		os.Exit(status(err))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(status(s.run(ctx)))
}

func status(err error) int {
	if err == nil {
		return 0
	}
	fmt.Fprintln(os.Stderr, "bench:", err)
	return 1
}

// group is a part of the run that can be asked for alone.
type group struct {
	name      string
	onRequest bool // not part of a run that asks for nothing
	measure   func(context.Context, *run) error
}

// groups are in the order of the report.
var groups = []group{
	{name: "rf1", measure: measureOneNode},
	{name: "rf3", measure: measureThreeNodes},
	{name: types, measure: measureTypes},
	{name: applications, measure: measureApplications},
	{name: "secure", measure: measureSecure},
	{name: "backups", measure: measureBackups},
	{name: limits, measure: measureLimits},
	{name: costs, measure: measureCosts},
	{name: "forward", measure: measureForwarding},
	{name: "memory", measure: measureMemory},
	{name: "restart", measure: measureRestart},
	{name: "pauses", measure: measurePauses},
	{name: "kills", measure: measureKills},
	{name: "drain", measure: measureDrain},
	{name: "idle", measure: measureIdle},
	{name: splits, measure: measureSplits, onRequest: true},
	{name: scale, measure: measureScale, onRequest: true},
	{name: "growth", measure: measureGrowth, onRequest: true},
	{name: large, measure: measureLarge, onRequest: true},
}

func groupNames() (names []string) {
	for _, g := range groups {
		names = append(names, g.name)
	}
	return names
}

func onRequest() (names []string) {
	for _, g := range groups {
		if g.onRequest {
			names = append(names, g.name)
		}
	}
	return names
}

// chosen are the groups to measure.
func (s *settings) chosen() ([]group, error) {
	var out []group
	if s.only == "" {
		for _, g := range groups {
			if !g.onRequest {
				out = append(out, g)
			}
		}
		return out, nil
	}
	for name := range strings.SplitSeq(s.only, ",") {
		i := slices.IndexFunc(groups, func(g group) bool { return g.name == name })
		if i < 0 {
			return nil, fmt.Errorf("nothing is called %q: choose of %s", name, strings.Join(groupNames(), " "))
		}
		out = append(out, groups[i])
	}
	return out, nil
}

// run is a run under way.
type run struct {
	settings
	results *results
	begun   map[string]bool // lines of charts that have points of this run
}

func (s *settings) run(ctx context.Context) (err error) {
	chosen, err := s.chosen()
	if err != nil {
		return err
	}
	if s.rounds < 1 || s.time <= 0 || s.kills < 1 || s.keys < 1 || s.most < 1 || s.scaleKeys < 1 {
		return errors.New("rounds, time, kills and keys must be positive")
	}
	if s.collection != "" && !slices.ContainsFunc(largeKinds, func(k largeKind) bool { return k.name == s.collection }) {
		return fmt.Errorf("no collection is called %q: choose hash, list, set or 'sorted set'", s.collection)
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
	if machine.Etcd == "" { // a run without etcd keeps the tables that an earlier one measured with it
		machine.Etcd = r.results.Machine.Etcd
	}
	r.results.Machine = machine
	fmt.Println(machine)
	var errs []error
	for _, g := range chosen {
		began := time.Now()
		fmt.Printf("== %s\n", g.name)
		// What is measured is kept, whatever becomes of the rest.
		if err := g.measure(ctx, r); err != nil {
			fmt.Fprintf(os.Stderr, "bench: %s: %v\n", g.name, err)
			errs = append(errs, fmt.Errorf("%s: %w", g.name, err))
		}
		if err := r.results.save(s.docs); err != nil {
			return err
		}
		if ctx.Err() != nil {
			break
		}
		fmt.Printf("== %s took %s\n", g.name, time.Since(began).Round(time.Second))
	}
	return errors.Join(errs...)
}
