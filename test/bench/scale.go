//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// scale is the group that adds nodes to a filled cluster under load.
const scale = "scale"

const (
	scaledNodes   = 9
	scaleRate     = 2_000 // commands per second; leaves nine nodes on one machine time to move data
	scaleInterval = 5 * time.Second
	scaleTimeout  = 20 * time.Minute
)

// Suffixes of the workload names.
const (
	untilSplit       = ": time until all splits finish"
	untilMoved       = ": time until the data is balanced"
	worstP99Suffix   = ": p99 in the worst five seconds"
	maxLatencySuffix = ": slowest command"
)

// afterScaling is the baseline: the same nine nodes once scaling has finished.
const afterScaling = "nine nodes, after scaling"

// measureScale scales a cluster from three nodes to nine.
func measureScale(ctx context.Context, r *run) error {
	c := newSampleSet(scale)
	work := fmt.Sprintf("%g million keys", float64(r.scaleKeys)/1e6)
	for range r.rounds {
		if err := r.scaleOnce(ctx, c, work); err != nil {
			return err
		}
	}
	for _, what := range []string{untilSplit, untilMoved} {
		c.addRow(r.results, comparison{Work: work + what, Unit: "s"}, "")
	}
	for _, what := range []string{worstP99Suffix, maxLatencySuffix} {
		c.addRow(r.results, comparison{Work: work + what, Unit: "ms", Peer: afterScaling}, work+what)
	}
	return nil
}

func (r *run) scaleOnce(ctx context.Context, c *sampleSet, work string) error {
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := r.fillSmall(ctx, s, work, r.scaleKeys); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, scaleTimeout)
	defer cancel()
	addresses, grown := s.addresses(), make(chan error, 1)
	go func() {
		grown <- s.grow(ctx, func(what string, took time.Duration) { c.record(ringkv, work+what, "s", took.Seconds()) })
	}()
	intervals := 0
	during, err := r.worstLatencies(ctx, s, addresses, r.scaleKeys, func() bool { intervals++; return len(grown) > 0 })
	if err != nil {
		cancel()
	}
	if growErr := <-grown; err != nil || growErr != nil {
		return fmt.Errorf("while nodes are added: %w", errors.Join(err, growErr))
	}
	after, err := r.worstLatencies(ctx, s, addresses, r.scaleKeys, func() bool { intervals--; return intervals == 0 })
	if err != nil {
		return err
	}
	for _, what := range []string{worstP99Suffix, maxLatencySuffix} {
		c.record(ringkv, work+what, "ms", during[what])
		c.record(afterScaling, work+what, "ms", after[what])
	}
	return nil
}

// fillSmall writes the keys that worstLatencies uses, and waits for background work to finish.
func (r *run) fillSmall(ctx context.Context, s *ringkvServer, work string, keys int) error {
	fmt.Printf("  writing %s\n", work)
	if err := r.writeSmallKeys(ctx, s, keys); err != nil {
		return err
	}
	time.Sleep(settleTime)
	return nil
}

// worstLatencies runs intervals of reads and writes until enough returns true, and returns the worst latencies. A
// failed command or a missing key is an error.
func (r *run) worstLatencies(
	ctx context.Context, s *ringkvServer, addresses []string, keys int, enough func() bool,
) (map[string]float64, error) {
	o := loadOptions(addresses, 50)
	o.Keys, o.MinValueBytes, o.MaxValueBytes = keys, smallValue, smallValue
	o.ReadFraction, o.Rate, o.Pipeline, o.Duration, o.Timeout = 0.5, scaleRate, 64, scaleInterval, 10*time.Second
	worst := map[string]float64{}
	for more := true; more; more = !enough() {
		o.Seed++
		result, err := r.runLoad(ctx, s, o, false)
		if err := checkLoad(result, err); err != nil {
			return nil, err
		}
		if result.Missing > 0 {
			return nil, fmt.Errorf("%d keys are missing", result.Missing)
		}
		p99, status := max(result.Reads.Latency.P99, result.Writes.Latency.P99), s.Status(ctx)
		worst[worstP99Suffix], worst[maxLatencySuffix] = max(worst[worstP99Suffix], p99), max(worst[maxLatencySuffix], maxLatency(result))
		fmt.Printf("  %d partitions, %d of %d moves; p99 %.0f ms, longest %.0f ms\n",
			partitionCount(&status), status.MovesDone, status.MovesTotal, p99, maxLatency(result))
	}
	return worst, nil
}

// partitionCount returns the number of partitions that the nodes have replicas of.
func partitionCount(status *localcluster.Status) int {
	all := map[uint32]uint64{}
	for _, n := range status.Nodes {
		maps.Copy(all, n.ReplicaKeys)
	}
	return len(all)
}

// grow adds nodes, and reports when each stage is reached.
func (s *ringkvServer) grow(ctx context.Context, reached func(string, time.Duration)) error {
	startTime := time.Now()
	for n := 4; n <= scaledNodes; n++ {
		if err := s.AddNode(localcluster.NewNode{Name: fmt.Sprint("n", n)}); err != nil {
			return err
		}
	}
	even := coordinator.PartitionsFor(scaledNodes, 3)
	if _, err := s.WaitFor(ctx, func(st *localcluster.Status) bool { return partitionCount(st) >= even }); err != nil {
		return err
	}
	reached(untilSplit, time.Since(startTime))
	if _, err := s.WaitFor(ctx, (*localcluster.Status).Ready); err != nil {
		return err
	}
	reached(untilMoved, time.Since(startTime))
	return nil
}
