//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
)

// perCPUSecond is the unit of efficiency: the commands that a server completes per second of its own CPU time.
const perCPUSecond = "/CPU s"

// cpuClock returns the CPU time that a server has used so far.
type cpuClock func() (time.Duration, error)

func clockOf(s server) cpuClock {
	return func() (time.Duration, error) { return totalCPUTime(s) }
}

// A server is idle once it uses less than idleCPUTime in idleInterval.
const idleCPUTime, idleInterval = 5 * time.Millisecond, 100 * time.Millisecond

// readWhenIdle waits for the server's background work, such as snapshots and merges, and then reads the clock.
func (c cpuClock) readWhenIdle(ctx context.Context) (used time.Duration, err error) {
	err = await(ctx, func(context.Context) error {
		before, err := c()
		if err != nil {
			return err
		}
		time.Sleep(idleInterval)
		if used, err = c(); err == nil && used-before >= idleCPUTime {
			return fmt.Errorf("the server still uses %s of CPU time in %s", used-before, idleInterval)
		}
		return err
	})
	return used, err
}

// trial is a workload on one system.
type trial struct {
	system string
	clock  cpuClock
	// run returns the number of commands that it has completed.
	run func(context.Context) (int, error)
}

// efficiency runs the trial. The background work that it causes counts too.
func (t trial) efficiency(ctx context.Context) (float64, error) {
	before, err := t.clock.readWhenIdle(ctx)
	if err != nil {
		return 0, err
	}
	commands, err := t.run(ctx)
	if err != nil {
		return 0, err
	}
	after, err := t.clock.readWhenIdle(ctx)
	if err != nil {
		return 0, err
	}
	if after == before {
		return 0, fmt.Errorf("%d commands took no measurable CPU time: use more data or a longer time", commands)
	}
	return float64(commands) / (after - before).Seconds(), nil
}

// compareEfficiency runs the trials in turn for all rounds, and adds a row that compares the first with each of the others.
func (r *run) compareEfficiency(ctx context.Context, c *sampleSet, work string, trials ...trial) error {
	for round := range r.rounds {
		for i := range trials {
			t := trials[(round+i)%len(trials)]
			value, err := t.efficiency(ctx)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", t.system, work, err)
			}
			c.record(t.system, work, perCPUSecond, value)
		}
	}
	for _, peer := range trials[1:] {
		c.addRow(r.results, comparison{Work: work, Unit: perCPUSecond, Peer: peer.system}, work)
	}
	return nil
}

// trialLoads are the loads under which commands are compared.
var trialLoads = []workload{
	{name: "50 connections", connections: 50, pipeline: 1},
	{name: "50 connections, pipeline 16", connections: 50, pipeline: 16},
}

// keyRange is a set of numbered keys on a server.
type keyRange struct {
	server server
	prefix string
	count  int
}

func (k keyRange) options(w workload) bench.Options {
	o := loadOptions(k.server.addresses(), w.connections)
	o.Prefix, o.Keys, o.Pipeline, o.Timeout = k.prefix, k.count, w.pipeline, time.Minute
	return o
}

// fillRange sends a command once for each key.
func (r *run) fillRange(ctx context.Context, k keyRange, command typedCommand) error {
	fmt.Printf("        writing %d keys with %s\n", k.count, command[0])
	_, err := r.runLoad(ctx, k.server, k.options(workload{connections: 16, pipeline: 64}), true, command...)
	return err
}

// commandTrial sends a command for random keys. An error or a null reply fails the trial.
func (r *run) commandTrial(system string, k keyRange, w workload, command typedCommand) trial {
	return trial{system: system, clock: clockOf(k.server), run: func(ctx context.Context) (int, error) {
		o := k.options(w)
		o.Duration, o.ReadFraction = r.time, 1 // only reads count null replies
		result, err := r.runLoad(ctx, k.server, o, false, command...)
		if err := checkLoad(result, err); err != nil {
			return 0, err
		}
		if result.Missing > 0 {
			return 0, fmt.Errorf("%d keys are missing", result.Missing)
		}
		return int(result.Operations), nil
	}}
}
