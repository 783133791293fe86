//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The open-loop load for tail latency.
const (
	pauseConnections = 200
	maxRate          = 50_000           // commands per second
	loadFraction     = 0.6              // of the store's maximum, capped by maxRate
	pauseTime        = 10 * time.Second // duration of each measurement
	scaleTime        = 25 * time.Second // duration of the scale-out measurement
	// pauseKeys is large enough to make ringkv's snapshots significant. etcd gets fewer keys, because filling it would
	// take minutes.
	pauseKeys = 200_000
	// fewPartitions concentrates the load so that each partition is compacted several times.
	fewPartitions = 4
)

// mixedOptions returns options for a load of half reads and half writes.
func mixedOptions(s server, connections int) bench.Options {
	o := loadOptions(s.addresses(), connections)
	o.ReadFraction, o.Timeout = 0.5, 10*time.Second
	if _, ok := s.(*ringkvServer); ok {
		o.Keys = pauseKeys
	}
	return o
}

// targetRate fills the store and returns the request rate to use: a fraction of its maximum.
func (r *run) targetRate(ctx context.Context, s server) (float64, error) {
	o := mixedOptions(s, pauseConnections)
	if err := r.write(ctx, s, o); err != nil {
		return 0, err
	}
	o.Duration, o.Warmup = r.time, r.time/4
	result, err := r.runLoad(ctx, s, o, false)
	if err := checkLoad(result, err); err != nil {
		return 0, err
	}
	return loadFraction * result.PerSecond, nil
}

// openLoopOptions returns options for a mixed load at a fixed rate.
func openLoopOptions(s server, rate float64, duration time.Duration) bench.Options {
	o := mixedOptions(s, pauseConnections)
	o.Rate, o.Duration, o.Warmup, o.Pipeline = rate, duration, time.Second, 64
	return o
}

// runOpenLoop runs a mixed load at a fixed rate.
func (r *run) runOpenLoop(ctx context.Context, s server, rate float64, duration time.Duration) (*bench.Result, error) {
	result, err := r.runLoad(ctx, s, openLoopOptions(s, rate, duration), false)
	return result, checkLoad(result, err)
}

// checkLoad returns err if it is not nil, and otherwise an error if any command failed.
func checkLoad(result *bench.Result, err error) error {
	if err == nil && result.Failed > 0 {
		err = fmt.Errorf("%d commands failed: %v", result.Failed, result.ErrorSamples)
	}
	return err
}

// maxLatency returns the highest latency, measured from the scheduled send time.
func maxLatency(r *bench.Result) float64 { return max(r.Reads.Latency.Max, r.Writes.Latency.Max) }

// worstSecond returns the throughput of the worst second, in percent of the requested rate.
func worstSecond(r *bench.Result) float64 {
	least, first := 100.0, r.Options.Warmup.Seconds()+0.9      // skip the partial first second
	for _, s := range r.Timeline[:max(len(r.Timeline)-1, 0)] { // and the partial last one
		if s.At >= first {
			least = min(least, 100*s.PerSecond/r.Options.Rate)
		}
	}
	return least
}

// pauseWorkload names a tail latency measurement.
type pauseWorkload struct{ work string }

var (
	steadyPause  = pauseWorkload{"steady"}
	compactPause = pauseWorkload{"during snapshots and compaction"}
	scalePause   = pauseWorkload{"while 3 nodes become 5"}
	// fivePause is the baseline of five nodes without scaling.
	fivePause = pauseWorkload{"steady, five nodes"}
)

// Suffixes of the workload names.
const (
	worstSecondSuffix = ": completed in the worst second"
	p999Suffix        = ": p99.9"
)

// measurePauses sends commands on a fixed schedule, and measures latency from their scheduled send time.
func measurePauses(ctx context.Context, r *run) error {
	c := newSampleSet("pauses")
	note := func(system string, w pauseWorkload, result *bench.Result) {
		c.record(system, w.work+": longest", "ms", maxLatency(result))
		c.record(system, w.work+p999Suffix, "ms", max(result.Reads.Latency.P999, result.Writes.Latency.P999))
		c.record(system, w.work+worstSecondSuffix, "%", worstSecond(result))
	}
	rate, err := r.ringkvPauses(ctx, note)
	if err == nil {
		err = r.barePauses(ctx, rate, note)
	}
	low := pauseWorkload{"steady, at 60 % of etcd's maximum"}
	if err == nil && r.etcd != "" {
		err = r.etcdPauses(ctx, rate, low, note)
	}
	at := fmt.Sprintf("at %s", formatQuantity(rate, "/s"))
	for _, w := range []pauseWorkload{steadyPause, compactPause, scalePause, fivePause} {
		row := comparison{Work: w.work + ": longest", Unit: "ms", Worst: true, Note: at}
		theirs := ""
		if w == steadyPause {
			row.Peer, theirs = etcdCluster, steadyPause.work+p999Suffix
		}
		c.addRow(r.results, row, theirs)
		c.addRow(r.results, comparison{Work: w.work + p999Suffix, Unit: "ms", Note: at}, "")
		row = comparison{Work: w.work + worstSecondSuffix, Unit: "%", Note: at}
		if w == steadyPause {
			row.Peer = etcdCluster
		}
		c.addRow(r.results, row, row.Work)
	}
	for _, what := range []string{": longest", p999Suffix} {
		c.addRow(r.results, comparison{Work: steadyPause.work + what, Unit: "ms", Worst: true, Peer: minimalServer, Note: at},
			steadyPause.work+what)
	}
	for _, what := range []string{": longest", p999Suffix} {
		c.addRow(r.results, comparison{Work: low.work + what, Unit: "ms", Peer: etcdCluster}, low.work+what)
	}
	return err
}

// ringkvPauses returns the request rate, even if a later part fails.
func (r *run) ringkvPauses(ctx context.Context, note func(string, pauseWorkload, *bench.Result)) (float64, error) {
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return 0, err
	}
	rate, err := r.targetRate(ctx, s)
	if err == nil {
		rate = min(rate, maxRate)
		err = r.steadyAndGrowing(ctx, s, rate, note)
	}
	s.stop()
	if err != nil {
		return rate, err
	}
	if s, err = r.startRingkv(ctx, 3, 3, fewPartitions); err != nil {
		return rate, err
	}
	defer s.stop()
	if _, err := r.targetRate(ctx, s); err != nil { // fills the store and triggers compactions
		return rate, err
	}
	result, err := r.runOpenLoop(ctx, s, rate, pauseTime)
	if err != nil {
		return rate, err
	}
	note(ringkv, compactPause, result)
	return rate, nil
}

// steadyAndGrowing measures three nodes, the addition of two, and all five.
func (r *run) steadyAndGrowing(ctx context.Context, s *ringkvServer, rate float64, note func(string, pauseWorkload, *bench.Result)) error {
	result, err := r.runOpenLoop(ctx, s, rate, pauseTime)
	if err != nil {
		return err
	}
	note(ringkv, steadyPause, result)
	done := r.startLoad(ctx, s, openLoopOptions(s, rate, scaleTime))
	time.Sleep(3 * time.Second) // warm-up, then a baseline
	startTime := time.Now()
	for _, name := range []string{"n4", "n5"} {
		if err := s.AddNode(localcluster.NewNode{Name: name}); err != nil {
			return err
		}
	}
	if err := s.awaitReady(ctx); err != nil {
		return err
	}
	took := time.Since(startTime)
	fmt.Printf("  two nodes have their share after %s\n", took.Round(100*time.Millisecond))
	o := <-done
	if err := checkLoad(o.result, o.err); err != nil {
		return err
	}
	if took > scaleTime-3*time.Second {
		return fmt.Errorf("rebalancing took %s, but the load ran for only %s", took, scaleTime)
	}
	note(ringkv, scalePause, o.result)
	if result, err = r.runOpenLoop(ctx, s, rate, pauseTime); err != nil {
		return err
	}
	note(ringkv, fivePause, result)
	return nil
}

// barePauses measures the latency that the machine itself causes.
func (r *run) barePauses(ctx context.Context, rate float64, note func(string, pauseWorkload, *bench.Result)) error {
	s, err := r.startBare(ctx, 3)
	if err != nil {
		return err
	}
	defer s.stop()
	result, err := r.runOpenLoop(ctx, s, rate, pauseTime)
	if err == nil {
		note(minimalServer, steadyPause, result)
	}
	return err
}

// etcdPauses measures etcd at ringkv's rate, which may overload it, and then both stores at a fraction of etcd's
// maximum.
func (r *run) etcdPauses(ctx context.Context, rate float64, low pauseWorkload, note func(string, pauseWorkload, *bench.Result)) error {
	etcd, err := r.startEmptyEtcd(ctx)
	if err != nil {
		return err
	}
	own, err := r.targetRate(ctx, etcd)
	for _, w := range []struct {
		work pauseWorkload
		rate float64
	}{{low, own}, {steadyPause, rate}} {
		if err != nil {
			break
		}
		var result *bench.Result
		if result, err = r.runOpenLoop(ctx, etcd, w.rate, pauseTime); err == nil {
			note(etcdCluster, w.work, result)
		}
	}
	etcd.stop()
	if err != nil {
		return err
	}
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if _, err := r.targetRate(ctx, s); err != nil {
		return err
	}
	result, err := r.runOpenLoop(ctx, s, own, pauseTime)
	if err != nil {
		return err
	}
	note(ringkv, low, result)
	return nil
}
