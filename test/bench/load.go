//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// With loadCommand as its first argument, this program is the load generator of bench.Serve for the Redis protocol. A
// typedCommand may follow.
const loadCommand = "load"

// valueBytes is the value size in throughput measurements.
const valueBytes = 256

// The numbers of keys for redis-benchmark, and for comparisons with etcd.
const (
	manyKeys = 100_000
	keys     = 20_000
)

// clientTimeout is how long a client waits for a reply before it switches to another server.
const clientTimeout = time.Second

// serveLoad implements loadCommand.
func serveLoad(command typedCommand) error {
	var dial loadgen.Dial // nil: GET and SET
	if len(command) > 0 {
		dial = command.dial
	}
	return bench.Serve(context.Background(), os.Stdin, os.Stdout, dial)
}

// loadOptions returns the options that all loads share.
func loadOptions(addresses []string, connections int) bench.Options {
	return bench.Options{
		Addresses: addresses, Connections: connections, Pipeline: 1, Keys: keys, Prefix: "key:", Distribution: bench.Uniform,
		MinValueBytes: valueBytes, MaxValueBytes: valueBytes, Timeout: clientTimeout, Seed: 1,
	}
}

// runLoad runs the load in a separate process: test/bench/etcd for etcd, and otherwise this program, which can send a
// typedCommand.
func (r *run) runLoad(ctx context.Context, s server, o bench.Options, fill bool, command ...string) (*bench.Result, error) {
	program, args := "", append([]string{loadCommand}, command...)
	if _, ok := s.(*etcdServer); ok {
		program, args = r.etcdLoad, nil
	} else {
		if _, ok := s.(*valkeyServer); ok {
			args = append(args, confirmedCommand, "SET", elementWord, valueWord)
		}
		own, err := os.Executable()
		if err != nil {
			return nil, err
		}
		program = own
	}
	in, err := json.Marshal(bench.Order{Options: o, Fill: fill})
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = bytes.NewReader(in)
	out, err := outputOf(cmd)
	if err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	result := new(bench.Result)
	return result, json.Unmarshal(out, result)
}

// checkLoad returns err if it is not nil, and otherwise an error if any command failed.
func checkLoad(result *bench.Result, err error) error {
	if err == nil && result.Failed > 0 {
		err = fmt.Errorf("%d commands failed: %v", result.Failed, result.ErrorSamples)
	}
	return err
}

// loadResult is the outcome of a background load.
type loadResult struct {
	result *bench.Result
	err    error
}

// startLoad starts the load in the background and returns a channel for its result.
func (r *run) startLoad(ctx context.Context, s server, o bench.Options) <-chan loadResult {
	done := make(chan loadResult, 1)
	go func() {
		result, err := r.runLoad(ctx, s, o, false)
		done <- loadResult{result, err}
	}()
	return done
}

// fillConnections is the number of clients that write the initial keys. etcd has no pipelining, so a few clients would
// take minutes.
const fillConnections = 200

// fill writes the default key set.
func (r *run) fill(ctx context.Context, s server) error {
	return r.write(ctx, s, loadOptions(s.addresses(), fillConnections))
}

// write writes every key of a load once.
func (r *run) write(ctx context.Context, s server, o bench.Options) error {
	o.Distribution, o.ReadFraction, o.Count, o.Duration, o.Warmup = bench.Sequential, 0, uint64(o.Keys), 0, 0
	o.Timeout = 30 * time.Second
	return checkLoad(r.runLoad(ctx, s, o, false))
}

// redisLoad holds the parameters of a redis-benchmark run.
type redisLoad struct {
	test        string // set, get, or a command with spaces between its words
	connections int
	pipeline    int
	keys        int
	valueBytes  int
}

// The calibration run is limited to a number of commands and of bytes.
const (
	calibrationCommands = 20_000
	calibrationBytes    = 128 << 20
)

// benchmark runs redis-benchmark for about the given time, and returns the throughput and the p99 in milliseconds.
// redis-benchmark takes a number of commands, not a duration, so a short run calibrates that number.
func (l redisLoad) benchmark(ctx context.Context, address string, about time.Duration) (rate, p99 float64, err error) {
	least := min(calibrationCommands, calibrationBytes/l.valueBytes)
	if rate, _, err = l.count(ctx, address, least); err != nil {
		return 0, 0, err
	}
	return l.count(ctx, address, max(int(rate*about.Seconds()), least))
}

// count runs redis-benchmark for n commands.
func (l redisLoad) count(ctx context.Context, address string, n int) (rate, p99 float64, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return 0, 0, err
	}
	args := []string{"-h", host, "-p", port, "-n", strconv.Itoa(n), "-r", strconv.Itoa(l.keys),
		"-d", strconv.Itoa(l.valueBytes), "-c", strconv.Itoa(l.connections), "-P", strconv.Itoa(l.pipeline), "--csv"}
	words := strings.Fields(l.test)
	if len(words) == 1 {
		args = append(args, "-t")
	}
	out, err := exec.CommandContext(ctx, "redis-benchmark", append(args, words...)...).Output()
	if err != nil {
		return 0, 0, fmt.Errorf("redis-benchmark: %w: %s", err, out)
	}
	return parseBenchmark(out)
}

// parseBenchmark reads the output of redis-benchmark --csv: a header and one row.
func parseBenchmark(out []byte) (rate, p99 float64, err error) {
	lines, err := csv.NewReader(bytes.NewReader(out)).ReadAll()
	if err != nil {
		return 0, 0, fmt.Errorf("redis-benchmark printed %q: %w", out, err)
	}
	if len(lines) != 2 {
		return 0, 0, fmt.Errorf("redis-benchmark printed %q: want a header and one row", out)
	}
	for i, name := range lines[0] {
		switch name {
		case "rps":
			rate, err = strconv.ParseFloat(lines[1][i], 64)
		case "p99_latency_ms":
			p99, err = strconv.ParseFloat(lines[1][i], 64)
		}
		if err != nil {
			return 0, 0, fmt.Errorf("redis-benchmark printed %q: %w", out, err)
		}
	}
	if rate == 0 || p99 == 0 {
		return 0, 0, fmt.Errorf("redis-benchmark printed no rate: %q", out)
	}
	return rate, p99, nil
}
