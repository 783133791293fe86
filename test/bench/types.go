//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
)

// types is the group of hashes, lists, sets and sorted sets.
const types = "types"

// typeWorkload is a command to measure on collections of one type.
type typeWorkload struct {
	prefix  string // key prefix; keys are 16 bytes including it
	command typedCommand
	reads   bool // reads data written by earlier workloads
	removes bool // also removes that data
}

// typeWorkloads start with 200 collections of 100 elements each. Hashes and sorted sets keep their size, because their
// elements are overwritten; lists and sets grow. Strings are included for comparison.
var typeWorkloads = []typeWorkload{
	{prefix: "text", command: typedCommand{"SET", elementWord, newWord}},
	{prefix: "text", command: typedCommand{"GET", elementWord}, reads: true},
	{prefix: "hash", command: typedCommand{"HSET", collectionWord, elementWord, newWord}},
	{prefix: "hash", command: typedCommand{"HGET", collectionWord, elementWord}, reads: true},
	{prefix: "list", command: typedCommand{"LPUSH", collectionWord, newWord}},
	{prefix: "list", command: typedCommand{"LRANGE", collectionWord, "0", "9"}, reads: true},
	{prefix: "list", command: typedCommand{"LPOP", collectionWord}, reads: true, removes: true},
	{prefix: "set:", command: typedCommand{"SADD", collectionWord, newWord}},
	{prefix: "zset", command: typedCommand{"ZADD", collectionWord, scoreWord, elementWord}},
	{prefix: "zset", command: typedCommand{"ZRANGE", collectionWord, "0", "9"}, reads: true},
}

var typePipelines = []int{1, 16}

// title returns the name of the workload in the report.
func (w *typeWorkload) title(pipeline int, copies string) string {
	name := w.command[0]
	if slices.Contains(w.command, "9") {
		name += " of 10"
	}
	return fmt.Sprintf("%s, pipeline %d%s", name, pipeline, copies)
}

// threeReplicasSuffix is the suffix of workloads on three nodes.
const threeReplicasSuffix = ", three replicas"

// forEachDeployment measures one node, three nodes with three replicas, and a redis-server in each round. measure must
// stop the server.
func (r *run) forEachDeployment(ctx context.Context, measure func(system string, s server, copies string) error) error {
	ours := func(nodes int, copies string) func() error {
		return func() error {
			s, err := r.startRingkv(ctx, nodes, nodes, 0)
			if err != nil {
				return err
			}
			return measure(ringkv, s, copies)
		}
	}
	for round := range r.rounds {
		err := runRotated(round, ours(1, ""), ours(3, threeReplicasSuffix), func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return measure(redisAlways, s, "")
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addDeploymentRows adds the results of forEachDeployment to the report.
func addDeploymentRows[W any, P interface {
	*W
	title(pipeline int, copies string) string
}](r *run, c *sampleSet, workloads []W) {
	for _, copies := range []string{"", threeReplicasSuffix} {
		note := ""
		if copies != "" {
			note = "Redis is not replicated"
		}
		for _, pipeline := range typePipelines {
			for i := range workloads {
				w := P(&workloads[i])
				c.addRow(r.results, comparison{Work: w.title(pipeline, copies), Unit: "/s", Peer: redisAlways, Note: note}, w.title(pipeline, ""))
			}
		}
	}
}

// measureTypes compares the throughput of collection commands with Redis, and then the memory of small collections.
func measureTypes(ctx context.Context, r *run) error {
	c := newSampleSet(types)
	if err := r.forEachDeployment(ctx, func(system string, s server, copies string) error {
		return r.runTypeWorkloads(ctx, c, system, s, copies)
	}); err != nil {
		return err
	}
	addDeploymentRows(r, c, typeWorkloads)
	return r.measureSmallCollections(ctx, c)
}

// runTypeWorkloads measures all typeWorkloads and stops the server.
func (r *run) runTypeWorkloads(ctx context.Context, c *sampleSet, system string, s server, copies string) error {
	defer s.stop()
	for _, pipeline := range typePipelines {
		var before *bench.Result // result of the last write workload
		for _, w := range typeWorkloads {
			o := loadOptions(s.addresses(), 50)
			// There are many workloads, so each gets half the time.
			o.Prefix, o.Pipeline, o.Duration, o.Warmup = w.prefix, pipeline, r.time/2, r.time/8
			if w.reads {
				o.ReadFraction = 1
			}
			if w.removes { // remove at most what was written; a warm-up would exceed that
				o.Count, o.Warmup = before.Operations, 0
			}
			result, err := r.runLoad(ctx, s, o, !w.reads, w.command...)
			if err := checkLoad(result, err); err != nil {
				return fmt.Errorf("%s, %s: %w", system, w.title(pipeline, copies), err)
			}
			if result.Missing > 0 {
				return fmt.Errorf("%s, %s: %d found nothing", system, w.title(pipeline, copies), result.Missing)
			}
			if !w.reads {
				before = result
			}
			c.record(system, w.title(pipeline, copies), "/s", result.PerSecond)
		}
	}
	return nil
}

// smallCollection is the number of elements per collection in the memory measurement.
const smallCollection = 10

// smallCollections lists the command that creates a small collection of each type.
var smallCollections = []struct {
	name    string
	command typedCommand
}{
	{"hashes of 10 fields and values", fillCommand("HSET", newWord, newWord)},
	{"lists of 10 elements", fillCommand("RPUSH", newWord)},
	{"sets of 10 elements", fillCommand("SADD", newWord)},
	{"sorted sets of 10 elements", fillCommand("ZADD", scoreWord, newWord)},
}

// fillCommand returns a command that creates a small collection, repeating the given arguments for each element.
func fillCommand(name string, element ...string) typedCommand {
	return append(typedCommand{name, elementWord}, slices.Repeat(element, smallCollection)...)
}

// measureSmallCollections measures resident memory per collection.
func (r *run) measureSmallCollections(ctx context.Context, c *sampleSet) error {
	n := min(1_000_000, r.maxKeys)
	for _, kind := range smallCollections {
		work := fmt.Sprintf("%g million %s of 16 bytes", float64(n)/1e6, kind.name)
		for system, start := range r.starters(ctx) {
			s, err := start()
			if err != nil {
				return err
			}
			bytes, err := r.bytesPerCollection(ctx, s, n, kind.command)
			s.stop()
			if err != nil {
				return fmt.Errorf("%s, %s: %w", system, work, err)
			}
			c.record(system, work, perKey, bytes)
		}
		c.addRow(r.results, comparison{Work: work, Unit: perKey, Peer: redisEverySec}, work)
	}
	return nil
}

// bytesPerCollection creates n collections and returns the server's resident memory per collection.
func (r *run) bytesPerCollection(ctx context.Context, s server, n int, command typedCommand) (float64, error) {
	if err := r.writeSmallKeys(ctx, s, n, command...); err != nil {
		return 0, err
	}
	return bytesPerKey(s, n)
}
