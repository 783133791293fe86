//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

const (
	tieringGroup     = "tiering"
	tieredValueBytes = 1000
	progressInterval = 5 * time.Second
	// withoutLimit is the baseline: a node that keeps all keys in memory.
	withoutLimit = "no memory limit"
	// The value files are measured once their size has not changed for settledTime, but at most cleaningTime after the load.
	settledTime, cleaningTime = 5 * time.Second, time.Minute
	// Hot writes are measured hotSetFactor times as long as other workloads. A snapshot slows them down about every two seconds, so a
	// short sample depends on how many snapshots it includes.
	hotSetFactor = 5
)

// The workloads of the group.
const (
	tieredLoadWork    = "Loading ten times the memory limit and overwriting half as much, 50 connections, pipeline 16"
	hotSetWork        = "SET of hot keys, 50 connections, pipeline 16"
	hotGetWork        = "GET of hot keys, 50 connections, pipeline 16"
	anyGetWork        = "GET of any key, 50 connections"
	tieredRestartWork = "Restart after kill -9"
	tieredMemoryWork  = "Peak resident memory"
	tieredSpaceWork   = "Value files after the load, in percent of the cold data"
	secondBackupWork  = "Second backup after 1% has changed, in percent of the first"
)

// measureTiering compares a node that holds ten times its memory limit with one that has no limit.
func measureTiering(ctx context.Context, r *run) error {
	c, keys := newSampleSet(tieringGroup), 10*r.tieringMiB<<20/tieredValueBytes
	t := tieringRound{run: r, samples: c, keys: keys}
	for round := range r.rounds {
		err := runRotated(round,
			func() error { return t.measureRingkv(ctx, ringkv) }, func() error { return t.measureRingkv(ctx, withoutLimit) })
		if err != nil {
			return err
		}
	}
	for _, row := range []comparison{
		{Work: tieredLoadWork, Unit: "/s", Peer: withoutLimit},
		{Work: hotSetWork, Unit: "/s", Peer: withoutLimit},
		{Work: hotGetWork, Unit: "/s", Peer: withoutLimit},
		{Work: anyGetWork, Unit: "/s", Peer: withoutLimit},
		{Work: tieredRestartWork, Unit: "s", Peer: withoutLimit},
		{Work: tieredMemoryWork, Unit: "MiB", Worst: true, Note: fmt.Sprintf("with a limit of %d MiB", r.tieringMiB)},
		{Work: tieredSpaceWork, Unit: "%", Worst: true},
		{Work: secondBackupWork, Unit: "%"},
	} {
		c.addRow(r.results, row, row.Work)
	}
	return nil
}

// tieringRound measures the systems of the group.
type tieringRound struct {
	*run
	samples *sampleSet
	keys    int
}

// hotKeys returns the number of keys whose values take about a seventh of the memory limit.
func (t *tieringRound) hotKeys() int { return t.keys / 70 }

// writeKeys writes count values to the first keys.
func (t *tieringRound) writeKeys(ctx context.Context, s server, keys, count int, d bench.Distribution) error {
	o := loadOptions(s.addresses(), 50)
	o.Keys, o.Count, o.Distribution, o.Pipeline, o.Timeout = keys, uint64(count), d, 16, time.Minute
	o.MinValueBytes, o.MaxValueBytes = tieredValueBytes, tieredValueBytes
	return checkLoad(t.runLoad(ctx, s, o, false))
}

// load writes every key, and then overwrites random ones, which leaves work for a cleaner.
func (t *tieringRound) load(ctx context.Context, system string, s server) error {
	start, writes, address := time.Now(), t.keys+t.keys/2, s.addresses()[0]
	done := make(chan error, 1)
	go func() {
		err := t.writeKeys(ctx, s, t.keys, t.keys, bench.Sequential)
		if err == nil {
			err = t.writeKeys(ctx, s, t.keys, writes-t.keys, bench.Uniform)
		}
		done <- err
	}()
	for progress := time.Tick(progressInterval); ; {
		select {
		case err := <-done:
			if err != nil {
				return fmt.Errorf("%s: %w", system, err)
			}
			t.samples.record(system, tieredLoadWork, "/s", float64(writes)/time.Since(start).Seconds())
			return nil
		case <-progress:
			if n, err := infoField(ctx, address, "stats", commandsField); err == nil { // the load reports a server that has failed
				fmt.Printf("        %s: loaded %.0f%%\n", system, min(100*n/float64(writes), 100))
			}
		}
	}
}

// measureRingkv records one round for ringkv or for withoutLimit.
func (t *tieringRound) measureRingkv(ctx context.Context, system string) error {
	o, isTiered := localcluster.Options{Nodes: 1, ReplicationFactor: 1}, system == ringkv
	if isTiered {
		dir, err := t.emptyDir("backups")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		o.NodeFlags = []string{"--tiering", fmt.Sprintf("--memory-limit=%dMi", t.tieringMiB)}
		o.Backups = &localcluster.Backups{Backups: cluster.Backups{Location: cluster.BackupLocation{URL: "file://" + dir}}}
	}
	s, err := t.startCluster(ctx, "ringkv", o)
	if err != nil {
		return err
	}
	defer s.stop()
	n := &tieredNode{tieringRound: t, server: s, system: system, address: s.addresses()[0]}
	steps := []func(context.Context) error{n.measureRates, n.measureRestart}
	if isTiered {
		steps = []func(context.Context) error{n.measureSpace, n.measureRates, n.measureBackups, n.notePeak, n.measureRestart, n.notePeak}
	}
	if err := t.load(ctx, system, s); err != nil {
		return err
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}
	}
	return nil
}

// tieredNode is a loaded ringkv node, with or without tiering.
type tieredNode struct {
	*tieringRound
	server          *ringkvServer
	system, address string
}

func (n *tieredNode) record(work, unit string, value float64) {
	n.samples.record(n.system, work, unit, value)
}

func (n *tieredNode) measureSpace(ctx context.Context) error {
	fmt.Printf("        %s: waiting for the cleaner\n", n.system)
	last, start, changed := 0.0, time.Now(), time.Now()
	for ; time.Since(changed) < settledTime && time.Since(start) < cleaningTime; time.Sleep(settledTime / 10) {
		files, err := infoField(ctx, n.address, "tiering", "tier_file_bytes")
		if err != nil {
			return err
		}
		if files != last {
			last, changed = files, time.Now()
		}
	}
	cold, err := infoField(ctx, n.address, "tiering", "tier_cold_bytes")
	if err == nil {
		n.record(tieredSpaceWork, "%", 100*last/cold)
	}
	return err
}

func (n *tieredNode) measureRates(ctx context.Context) error {
	if err := n.writeKeys(ctx, n.server, n.hotKeys(), n.hotKeys(), bench.Sequential); err != nil {
		return err
	}
	for _, l := range []struct {
		work string
		time time.Duration
		redisLoad
	}{
		{hotSetWork, hotSetFactor * n.time, redisLoad{"set", 50, 16, n.hotKeys(), tieredValueBytes}},
		{hotGetWork, n.time, redisLoad{"get", 50, 16, n.hotKeys(), tieredValueBytes}},
		{anyGetWork, n.time, redisLoad{"get", 50, 1, n.keys, tieredValueBytes}},
	} {
		rate, _, err := l.benchmark(ctx, n.address, l.time)
		if err != nil {
			return err
		}
		n.record(l.work, "/s", rate)
	}
	return nil
}

func (n *tieredNode) measureBackups(ctx context.Context) error {
	fmt.Printf("        %s: taking two backups\n", n.system)
	first, err := takeBackup(ctx, n.server)
	if err != nil {
		return err
	}
	if err := n.writeKeys(ctx, n.server, n.keys, n.keys/100, bench.Uniform); err != nil {
		return err
	}
	second, err := takeBackup(ctx, n.server)
	if err == nil {
		n.record(secondBackupWork, "%", 100*float64(second.Stored)/float64(first.Stored))
	}
	return err
}

func (n *tieredNode) measureRestart(ctx context.Context) error {
	killed := n.server.nodes()[0]
	if err := n.server.Kill(killed.Name); err != nil {
		return err
	}
	var pid int
	var start time.Time
	err := await(ctx, func(ctx context.Context) error {
		if pid == 0 || pid == killed.PID {
			pid, start = n.server.nodes()[0].PID, time.Now()
			return errors.New("the node has not restarted")
		}
		return checkHasKey(ctx, n.address, fmt.Sprintf("key:%012d", n.keys-1))
	})
	if err != nil {
		return err
	}
	n.record(tieredRestartWork, "s", time.Since(start).Seconds())
	return nil
}

func (n *tieredNode) notePeak(context.Context) error {
	bytes, err := statusBytes(n.server.nodes()[0].PID, "VmHWM")
	if err == nil {
		n.record(tieredMemoryWork, "MiB", float64(bytes>>20))
	}
	return err
}
