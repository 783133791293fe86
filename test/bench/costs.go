//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// costs is the group that counts resources per command. Other load on the machine affects these counts far less than
// throughput.
const costs = "costs"

// costWorkloads each write a fixed number of commands. A single client is the most expensive case, because nothing is
// batched.
var costWorkloads = []struct {
	workload
	commands uint64
}{
	{workload{name: "SET, 1 connection", connections: 1}, 4_000},
	{workload{name: "SET, 50 connections", connections: 50}, 40_000},
	{workload{name: "SET, 50 connections, pipeline 16", connections: 50, pipeline: 16}, 200_000},
}

// Suffixes of the workload names for the counts per command.
const (
	syscallsSuffix = ", system calls per command"
	switchesSuffix = ", context switches per command"
)

// otherBuild is the name of the kvnode given with -beside.
const otherBuild = "the other build"

// measureCosts compares the cost of a write on three nodes with three replicas and on the minimal server. All servers
// run throughout, and are measured in turn.
func measureCosts(ctx context.Context, r *run) error {
	c := newSampleSet(costs)
	type candidateBuild struct {
		name string
		server
	}
	bare, err := r.startBare(ctx, 3)
	if err != nil {
		return err
	}
	defer bare.stop()
	all := []candidateBuild{{minimalServer, bare}}
	for _, build := range []struct{ name, program string }{{ringkv, r.kvnode}, {otherBuild, r.otherKvnode}} {
		if build.program == "" {
			continue
		}
		with := *r
		with.kvnode = build.program
		s, err := with.startCluster(ctx, "costs-"+strings.ReplaceAll(build.name, " ", "-"),
			localcluster.Options{Nodes: 3, ReplicationFactor: 3, Partitions: r.partitions})
		if err != nil {
			return err
		}
		defer s.stop()
		if err := r.fill(ctx, s); err != nil {
			return err
		}
		all = append(all, candidateBuild{build.name, s})
	}
	for _, w := range costWorkloads {
		for round := range r.rounds {
			for i := range all {
				who := all[(round+i)%len(all)]
				if err := r.countCosts(ctx, c, who.name, who.server, w.workload, w.commands); err != nil {
					return fmt.Errorf("%s, %s: %w", who.name, w.name, err)
				}
			}
		}
		c.addRow(r.results, comparison{Work: w.name + cpuSuffix, Unit: microseconds, Peer: minimalServer}, w.name+cpuSuffix)
		for _, what := range []string{syscallsSuffix, switchesSuffix} {
			c.addRow(r.results, comparison{Work: w.name + what, Peer: minimalServer}, w.name+what)
		}
	}
	return nil
}

// countCosts runs the commands twice, because counting system calls would distort the other costs.
func (r *run) countCosts(ctx context.Context, c *sampleSet, system string, s server, w workload, commands uint64) error {
	o := loadOptions(s.addresses(), w.connections)
	o.Pipeline, o.Count = max(w.pipeline, 1), commands
	pids, err := s.pids()
	if err != nil {
		return err
	}
	each := func(n float64) float64 { return n / float64(commands) }
	used, err1 := totalCPUTime(s)
	switched, err2 := contextSwitches(pids)
	if err := errors.Join(err1, err2, checkLoad(r.runLoad(ctx, s, o, false))); err != nil {
		return err
	}
	usedThen, err1 := totalCPUTime(s)
	switchedThen, err2 := contextSwitches(pids)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	c.record(system, w.name+cpuSuffix, microseconds, each(float64((usedThen - used).Microseconds())))
	c.record(system, w.name+switchesSuffix, "", each(float64(switchedThen-switched)))
	n, err := countSystemCalls(ctx, pids, func() error { return checkLoad(r.runLoad(ctx, s, o, false)) })
	if errors.Is(err, errNotCounted) {
		fmt.Println(err) // the other counts are still useful
		return nil
	}
	if err == nil {
		c.record(system, w.name+syscallsSuffix, "", each(n))
	}
	return err
}

// contextSwitches returns the total context switches of the processes' threads.
func contextSwitches(pids []int) (sum int, err error) {
	for _, pid := range pids {
		threads, err := filepath.Glob(filepath.Join("/proc", strconv.Itoa(pid), "task", "*", "status"))
		if err != nil {
			return 0, err
		}
		for _, name := range threads {
			b, err := os.ReadFile(name)
			if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
				continue // the thread just exited
			}
			if err != nil {
				return 0, err
			}
			for line := range strings.Lines(string(b)) {
				if what, number, _ := strings.Cut(line, ":"); strings.HasSuffix(what, "voluntary_ctxt_switches") { // also matches nonvoluntary
					n, err := strconv.Atoi(strings.TrimSpace(number))
					if err != nil {
						return 0, err
					}
					sum += n
				}
			}
		}
	}
	return sum, nil
}

// errNotCounted means that perf is missing or lacks permission.
var errNotCounted = errors.New("system calls are not counted")

// countSystemCalls uses perf to count the system calls of the processes while work runs.
func countSystemCalls(ctx context.Context, pids []int, work func() error) (float64, error) {
	ids := strings.Trim(strings.Join(strings.Fields(fmt.Sprint(pids)), ","), "[]")
	perf := exec.CommandContext(ctx, "perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-p", ids)
	var out bytes.Buffer
	perf.Stderr = &out
	if err := perf.Start(); err != nil {
		return 0, fmt.Errorf("%w: %w", errNotCounted, err)
	}
	err := work()
	_ = perf.Process.Signal(syscall.SIGINT) // makes perf print its counts
	_ = perf.Wait()                         // fails because of the interrupt
	if err != nil {
		return 0, err
	}
	number, _, _ := strings.Cut(out.String(), ",")
	n, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: perf says %.200q", errNotCounted, &out)
	}
	return n, nil
}
