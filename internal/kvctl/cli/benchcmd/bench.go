package benchcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

type benchFlags struct {
	options      bench.Options
	values       string
	distribution string
	noFill       bool
	keep         bool
	yes          bool
	quiet        bool
	json         string // output file, like svg and png
	svg, png     string

	title   string // names the server under test
	isLocal bool   // the server runs on this machine
}

func newBenchCommand(s *session.Session) *cobra.Command {
	f := new(benchFlags)
	cmd := &cobra.Command{
		Use:   "bench [HOST:PORT...]",
		Short: "Measure throughput and latency",
		Long: `
Measure throughput and latency of the cluster, or of any Redis server at HOST:PORT.

By default, each connection sends its next command as soon as it receives a reply (closed loop), which measures peak throughput.
With --rate, commands are sent on a schedule regardless of how the server responds (open loop), and latency is measured from the
scheduled time. To measure latency, use a rate well below peak throughput.

With --cluster-mode, each connection acts as a Redis Cluster client: it sends each command to the key's leader and follows MOVED
redirects. HOST:PORT is then the cluster port of any node.

The benchmark writes its own keys under a unique prefix and deletes them at the end, even after Ctrl-C. If the cleanup fails, the
keys expire an hour later. Before writing to a remote server, it asks for confirmation unless you pass --yes or run it from a
script.

To reuse the same keys across runs, pass --keep to the first run and --no-fill to the others. The exit code is 1 if any command
failed.`,
		Example: `  kvctl bench --duration 30s --svg bench.svg
  kvctl bench --rate 5000 --arrivals poisson --keys-distribution zipf
  kvctl bench --cluster-mode --connections 100
  kvctl bench 127.0.0.1:6379 --pipeline 16 --count 1000000 --json result.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, s, args) },
	}
	o, flags := &f.options, cmd.Flags()
	cmdline.DurationVar(flags, &o.Duration, "duration", 10*time.Second, "how long to measure; 0 means until --count is reached")
	flags.Uint64Var(&o.Count, "count", 0, "number of commands to measure; 0 means until --duration is over")
	cmdline.DurationVar(flags, &o.Warmup, "warmup", time.Second, "warm-up time before measuring")
	flags.IntVarP(&o.Connections, "connections", "c", 50, "number of connections")
	flags.IntVarP(&o.Pipeline, "pipeline", "P", 1, "number of commands that a connection sends without waiting for a reply")
	flags.BoolVar(&o.ClusterMode, "cluster-mode", false, "send every command to the leader of its key, as Redis Cluster clients do")
	flags.Float64Var(&o.Rate, "rate", 0, "total commands per second across all connections; 0 means no limit")
	arrivals := flags.String("arrivals", "even", "with --rate: even, or poisson to simulate many independent users")
	flags.IntVar(&o.Keys, "keys", 100_000, "number of keys")
	flags.StringVar(&o.Prefix, "prefix", "", `key prefix (default: unique for each run; "bench:" with --keep and --no-fill)`)
	flags.StringVar(&f.distribution, "keys-distribution", string(bench.Uniform), "key access distribution: uniform, zipf or sequential")
	flags.Float64Var(&o.Skew, "skew", 0.99, "skew for zipf: near 0, all keys are equally popular; near 1, a few keys get most commands")
	flags.StringVar(&f.values, "value-bytes", "128", "value size in bytes: a number, or MIN-MAX")
	flags.Float64Var(&o.ReadFraction, "reads", 0.5, "fraction of commands that are reads, from 0 to 1")
	cmdline.DurationVar(flags, &o.Timeout, "timeout", 10*time.Second, "how long to wait for a reply")
	flags.Uint64Var(&o.Seed, "seed", 0, "random seed for keys and values; 0 picks one")
	flags.BoolVar(&f.noFill, "no-fill", false, "reuse the keys from a run with --keep, and keep them afterwards")
	flags.BoolVar(&f.keep, "keep", false, "do not delete the keys at the end; they never expire")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation before writing")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "print only the result")
	flags.StringVar(&f.json, "json", "", "also write the result to this file as JSON; - prints it instead of the text")
	flags.StringVar(&f.svg, "svg", "", "also write a chart of the result to this SVG file")
	flags.StringVar(&f.png, "png", "", "also write a chart of the result to this PNG file")
	for name, choices := range map[string][]string{"arrivals": {"even", "poisson"}, "keys-distribution": {"uniform", "zipf", "sequential"}} {
		cobra.CheckErr(cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)))
	}
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if o.Count > 0 && !flags.Changed("duration") {
			o.Duration = 0
		}
		switch *arrivals {
		case "even", "poisson":
			o.Poisson = *arrivals == "poisson"
			return nil
		}
		return cmdline.Invalidf("--arrivals %q: must be even or poisson", *arrivals)
	}
	return cmd
}

func (f *benchFlags) run(cmd *cobra.Command, s *session.Session, args []string) (err error) {
	o := &f.options
	if o.MinValueBytes, o.MaxValueBytes, err = parseRange(f.values); err != nil {
		return cmdline.Invalid(err)
	}
	o.Distribution = bench.Distribution(f.distribution)
	if o.Seed == 0 {
		o.Seed = rand.Uint64()
	}
	f.chooseKeys()
	f.title, f.isLocal = strings.Join(args, ", "), allLoopback(args)
	var cluster target.Target // nil for an arbitrary Redis server
	if o.Addresses = args; len(args) == 0 {
		if err := f.findNodes(cmd.Context(), s); err != nil {
			return err
		}
		cluster = s.Target
	}
	if o.Login, err = s.LoginAt(cmd.Context(), cluster, o.Addresses); err != nil {
		return err
	}
	if err := o.Check(); err != nil {
		return cmdline.Invalid(err)
	}
	if !f.noFill || o.ReadFraction < 1 {
		if err := f.announce(cmd, s); err != nil {
			return err
		}
	}
	if !f.noFill {
		err := f.fill(cmd)
		if !f.keep && !errors.Is(err, bench.ErrUnreachable) {
			defer f.clean(cmd)
		}
		if err != nil {
			return err
		}
	}
	w := cmd.OutOrStdout()
	if f.json == "-" || f.quiet {
		w = io.Discard
	}
	result, err := bench.Run(cmd.Context(), *o, func(second bench.Second) {
		fmt.Fprintf(w, "%4.0fs  %9s/s  p50 %-8s p99 %-8s max %s\n", second.At-o.Warmup.Seconds(), units.Count(int64(second.PerSecond)),
			display.FormatMillis(second.Latency.P50), display.FormatMillis(second.Latency.P99), display.FormatMillis(second.Latency.Max))
	})
	if err != nil {
		return err
	}
	return f.report(cmd.OutOrStdout(), result)
}

// report writes the result. Files come first, so that they exist even if standard output is closed early.
func (f *benchFlags) report(w io.Writer, result *bench.Result) error {
	b, err := json.MarshalIndent(result, "", "  ")
	if err != nil {
		return err
	}
	b = append(b, '\n')
	if f.json != "" && f.json != "-" {
		if err := os.WriteFile(f.json, b, 0o644); err != nil {
			return err
		}
	}
	if f.svg != "" {
		if err := os.WriteFile(f.svg, []byte(result.SVG(f.title)), 0o644); err != nil {
			return err
		}
	}
	if f.png != "" {
		var picture bytes.Buffer
		if err := result.WritePNG(&picture, f.title); err != nil {
			return err
		}
		if err := os.WriteFile(f.png, picture.Bytes(), 0o644); err != nil {
			return err
		}
	}
	if f.json == "-" {
		_, err = w.Write(b)
	} else {
		fmt.Fprintf(w, "\n%s, seed %d:\n", f.title, result.Options.Seed)
		err = result.WriteText(w)
	}
	if err == nil && result.Failed > 0 {
		err = cmdline.ErrReported
	}
	return err
}

// findNodes points the benchmark at all nodes that are up.
func (f *benchFlags) findNodes(ctx context.Context, s *session.Session) error {
	o, err := s.Observe(ctx)
	if err != nil {
		return err
	}
	f.title = o.Name
	port := target.RESP
	if f.options.ClusterMode {
		port = target.ClusterRESP
	}
	for i := range o.Nodes {
		f.isLocal = f.isLocal || o.Nodes[i].Up() && o.Nodes[i].PID != 0 // started by kvctl local
	}
	f.options.Addresses, f.options.Reach, err = s.Addresses(ctx, o, port)
	return err
}

// parseRange parses "128" or "64-1024".
func parseRange(text string) (low, high int, err error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	low, err = strconv.Atoi(from)
	if err == nil {
		high, err = strconv.Atoi(to)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("--value-bytes %q: must be a number or MIN-MAX", text)
	}
	return low, high, nil
}
