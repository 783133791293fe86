//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/width"
)

const toolsSuite = "tools"

// toolData has the keys that the tools copy.
var toolData = &width.Suite{Name: toolsSuite, Sizes: []width.Size{{Min: 50, Max: 200, Keys: 50_000}}, Data: "SET <k> <v>"}

// shellLines is the number of commands that a shell reads.
const shellLines = 500

// toolRun is one run of kvctl or redis-cli.
type toolRun struct {
	args  []string
	input []byte
	// isEmpty makes the server start without keys.
	isEmpty bool
}

// measureTools compares kvctl with redis-cli by the CPU time of the tool and the server, for one key. It also times a BullMQ job, and
// the start of a server.
func (w *widthRun) measureTools(ctx context.Context) error {
	in := toolData.Draw(toolData.Sizes[0], w.seed)
	keys, rdb := in.Keys()*width.Clients, filepath.Join(w.dir, "dump.rdb")
	var commands, lines, dump []byte
	for client := range width.Clients {
		generator, set := in.NewGenerator(client), toolData.Data.Parse()
		for key := range in.Keys() {
			commands, _ = generator.AppendFor(commands, set, key)
		}
	}
	for i := range shellLines {
		lines = fmt.Appendf(lines, "SET k:%d value\n", i)
	}
	if w.selects(toolsSuite, "kvctl restore") || w.selects(toolsSuite, "kvctl import") {
		_, _, err := w.runTool(ctx, w.node, in, toolRun{args: []string{"export", rdb}})
		if err != nil {
			return err
		}
		if dump, _, err = w.runTool(ctx, w.node, in, toolRun{args: []string{"dump"}}); err != nil {
			return err
		}
	}
	save, pipe := toolRun{args: []string{"--rdb", rdb + ".redis"}}, toolRun{args: []string{"--pipe"}, input: commands, isEmpty: true}
	for _, c := range []struct {
		ours, theirs toolRun
		keys         int
	}{
		{toolRun{args: []string{"export", "-"}}, save, keys},
		{toolRun{args: []string{"dump"}}, save, keys},
		{toolRun{args: []string{"import", rdb}, isEmpty: true}, pipe, keys},
		{toolRun{args: []string{"restore", "-"}, input: dump, isEmpty: true}, pipe, keys},
		{toolRun{args: []string{"shell"}, input: lines, isEmpty: true}, toolRun{input: lines, isEmpty: true}, shellLines},
	} {
		perKey := func(s server, r toolRun) func() (float64, error) {
			return func() (float64, error) {
				_, cpu, err := w.runTool(ctx, s, in, r)
				return microseconds(cpu) / float64(c.keys), err
			}
		}
		w.addToolRow(ctx, "kvctl "+c.ours.args[0], "for one key", perKey(w.node, c.ours), perKey(w.peer, c.theirs))
	}
	w.addToolRow(ctx, "BullMQ", "for one job", w.jobCPU(ctx, w.node), w.jobCPU(ctx, w.peer))
	w.addToolRow(ctx, "kvctl local", "elapsed time until it is ready", w.startTime(ctx), nil)
	return nil
}

func (w *widthRun) addToolRow(ctx context.Context, name, mode string, ours, theirs func() (float64, error)) {
	if w.selects(toolsSuite, name) {
		w.fail(name, w.addRow(ctx, widthRow{Suite: toolsSuite, Case: name, Mode: mode}, ours, theirs))
	}
}

// runTool prepares a server, and runs its tool. It returns the output, and the CPU time of both.
func (w *widthRun) runTool(ctx context.Context, s server, in *width.Input, r toolRun) (output []byte, cpu time.Duration, err error) {
	if r.isEmpty {
		in = new(width.Suite).Draw(width.Size{}, 0)
	}
	session, err := in.Open(ctx, s.addresses()[0])
	if err != nil {
		return nil, 0, err
	}
	session.Close()
	_, port, _ := net.SplitHostPort(w.peer.address) // it is valid
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(w.redis), "redis-cli"), append([]string{"-p", port}, r.args...)...)
	if s == w.node {
		cmd = exec.CommandContext(ctx, w.kvctl(), append([]string{"--dir", w.node.options.Dir}, r.args...)...)
	}
	cmd.Stdin = bytes.NewReader(r.input)
	before, err := serverCPU(s)
	if err != nil {
		return nil, 0, err
	}
	if output, err = outputOf(cmd); err != nil {
		return nil, 0, err
	}
	time.Sleep(childDelay)
	after, err := serverCPU(s)
	return output, after - before + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

// childDelay is longer than Redis takes to collect a child that has ended. Its CPU time counts only then.
const childDelay = 150 * time.Millisecond

func (w *widthRun) kvctl() string { return filepath.Join(filepath.Dir(w.kvnode), "kvctl") }

// jobCPU returns a measurement of the server's CPU time for one BullMQ job.
func (w *widthRun) jobCPU(ctx context.Context, s server) func() (float64, error) {
	return func() (float64, error) {
		before, err := serverCPU(s)
		if err != nil {
			return 0, err
		}
		_, jobs, err := w.runBullMQ(ctx, "redis://"+s.addresses()[0], "jobs", max(w.time, time.Second))
		after, cpuErr := serverCPU(s)
		return microseconds(after-before) / float64(jobs), errors.Join(err, cpuErr)
	}
}

// startTime returns a measurement of the time until kvctl local prints the address of its node.
func (w *widthRun) startTime(ctx context.Context) func() (float64, error) {
	return func() (float64, error) {
		dir, err := w.emptyDir("local")
		if err != nil {
			return 0, err
		}
		port, err := localcluster.FreePort(1)
		if err != nil {
			return 0, err
		}
		cmd := exec.CommandContext(ctx, w.kvctl(), "local", "--nodes=1", "--dir", dir, "--port", strconv.Itoa(port), "--kvnode", w.kvnode)
		output, err := cmd.StdoutPipe()
		if err != nil {
			return 0, err
		}
		start := time.Now()
		if err := cmd.Start(); err != nil {
			return 0, err
		}
		_, err = output.Read(make([]byte, 64<<10))
		elapsed := time.Since(start)
		return microseconds(elapsed), errors.Join(err, cmd.Process.Signal(syscall.SIGTERM), cmd.Wait())
	}
}
