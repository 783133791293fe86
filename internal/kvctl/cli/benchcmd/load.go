package benchcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/load"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

type loadFlags struct {
	options       load.Options
	duration      time.Duration
	verifyTimeout time.Duration
	json          bool
	keep          bool
	yes           bool
	controlPort   int
	controlBind   string
}

// NewLoadCommand returns the load command, which is not available in the shell.
func NewLoadCommand(s *session.Session) *cobra.Command {
	f := new(loadFlags)
	cmd := &cobra.Command{
		Use:   "load --addresses HOST:PORT[,HOST:PORT...]",
		Short: "Generate load and check every reply",
		Long: `
Generate load on a cluster and check every reply.

The command writes every key once, then reads and writes until --duration has passed or you press Ctrl-C. It then verifies every
key, prints the result and deletes the keys. If a check failed, the keys are kept for inspection. The exit code is 1 if any reply
was wrong, or if a key was lost or could not be read.

Before writing to a remote cluster, it asks for confirmation unless you pass --yes or run it from a script.

With --control-port, another process can monitor and control the load over HTTP: GET /ready, GET /stats, POST /phase?name=NAME,
POST /verify.`,
		Example: `  kvctl load --addresses 127.0.0.1:7000,127.0.0.1:7010 --duration 30s
  kvctl load --addresses demo:6379 --rate 500 --json --control-port 8080`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd, s) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&f.options.Addresses, "addresses", nil, "Redis addresses of nodes or of a Service, as host:port (required)")
	cmdline.DurationVar(flags, &f.duration, "duration", 0, "how long to read and write after all keys are written; 0 means until Ctrl-C")
	flags.IntVar(&f.options.Keys, "keys", 1000, "number of keys")
	flags.IntVar(&f.options.Workers, "workers", 8, "number of concurrent clients")
	flags.IntVar(&f.options.Pipeline, "pipeline", 1, "number of operations that a client pipelines")
	flags.IntVar(&f.options.ValueBytes, "value-bytes", 64, "value size in bytes")
	flags.Float64Var(&f.options.ReadFraction, "read-fraction", 0.5, "fraction of operations that are reads, from 0 to 1")
	flags.Float64Var(&f.options.Rate, "rate", 0, "maximum operations per second; 0 means no limit")
	cmdline.DurationVar(flags, &f.options.Timeout, "timeout", 3*time.Second, "how long to wait for a reply before retrying")
	flags.StringVar(&f.options.Prefix, "prefix", "", "key prefix (default: random)")
	flags.Uint64Var(&f.options.Seed, "seed", 0, "random seed for choosing keys; 0 picks one")
	cmdline.DurationVar(flags, &f.verifyTimeout, "verify-timeout", time.Minute, "timeout for the final verification")
	flags.BoolVar(&f.json, "json", false, "print the result as one line of JSON")
	flags.BoolVar(&f.keep, "keep", false, "do not delete the keys at the end")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation before writing")
	flags.IntVar(&f.controlPort, "control-port", 0, "HTTP port for monitoring and controlling the load; 0 disables it")
	flags.StringVar(&f.controlBind, "control-bind", "127.0.0.1", "listen address of the control port; 0.0.0.0 allows remote access")
	cobra.CheckErr(cmd.MarkFlagRequired("addresses"))
	return cmd
}

func (f *loadFlags) run(cmd *cobra.Command, s *session.Session) (err error) {
	f.options.Logger = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
	var cluster target.Target // nil unless --dir identifies the cluster
	if s.Flags.Changed("dir") {
		if cluster, err = s.OpenTarget(cmd.Context()); err != nil {
			return err
		}
	}
	if f.options.Login, err = s.LoginAt(cmd.Context(), cluster, f.options.Addresses); err != nil {
		return err
	}
	l, err := load.New(f.options)
	if err != nil {
		return err
	}
	prefix := l.Stats().Prefix
	if !f.json {
		fmt.Fprintf(cmd.ErrOrStderr(), "writing %s with the prefix %q to %s\n",
			units.Plural(f.options.Keys, "key"), prefix, strings.Join(f.options.Addresses, ", "))
	}
	if err := s.Confirm(cmd, f.yes || allLoopback(f.options.Addresses)); err != nil {
		return err
	}
	// Background goroutines stop when the load does.
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	if f.controlPort != 0 {
		stop, err := serveControl(l, net.JoinHostPort(f.controlBind, strconv.Itoa(f.controlPort)), f.options.Logger)
		if err != nil {
			return err
		}
		defer stop()
	}
	if !f.json {
		go printLoadProgress(ctx, l, cmd.ErrOrStderr())
	}
	if err := l.Fill(ctx); err == nil {
		l.Phase("run")
		runCtx := ctx
		if f.duration > 0 {
			var done context.CancelFunc
			runCtx, done = context.WithTimeout(ctx, f.duration)
			defer done()
		}
		if err := l.Run(runCtx); err != nil {
			return err
		}
	} else if !errors.Is(err, context.Canceled) {
		return err
	}
	cancel()

	// Verify the keys even if a signal ended the load.
	verifyCtx, done := context.WithTimeout(context.WithoutCancel(cmd.Context()), f.verifyTimeout)
	defer done()
	account := load.NewReport(l.Stats(), l.Verify(verifyCtx))
	if f.json {
		err = json.NewEncoder(cmd.OutOrStdout()).Encode(account)
	} else {
		_, err = cmd.OutOrStdout().Write([]byte(describeAccount(account)))
	}
	if err == nil && !account.OK {
		err = cmdline.ErrReported
	}
	if account.OK && !f.keep {
		cleanCtx, done := context.WithTimeout(context.WithoutCancel(cmd.Context()), cleanupTimeout)
		defer done()
		if err := l.Clean(cleanCtx); err != nil {
			f.options.Logger.Warn("some keys could not be deleted", "prefix", prefix, "error", err)
		}
	}
	return err
}

// serveControl starts the control server and returns a function that stops it.
func serveControl(l *load.Load, address string, logger *slog.Logger) (func(), error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("open the control port: %w", err)
	}
	server := &http.Server{Handler: load.NewHandler(l), ReadHeaderTimeout: 5 * time.Second}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("control port failed", "error", err)
		}
	}()
	return func() {
		server.Close()
		<-done
	}, nil
}

func describeAccount(a load.Report) string {
	var b strings.Builder
	v, s := a.Verification, a.Stats
	fmt.Fprintf(&b, "keys          %d acknowledged, %d of %d read back\n", v.Acknowledged, v.Read, v.Keys)
	fmt.Fprintf(&b, "lost          %d\n", v.Lost)
	fmt.Fprintf(&b, "wrong         %d (values that were rejected or never written)\n", v.Wrong)
	fmt.Fprintf(&b, "wrong reads   %d during the run\n", s.Violations.Total())
	if n := s.Late + uint64(v.Late); n > 0 {
		fmt.Fprintf(&b, "late          %d writes with an unknown outcome took effect after a later write\n", n)
	}
	for _, kind := range []struct {
		name  string
		stats load.OperationStats
	}{{"writes", s.Total.Writes}, {"reads", s.Total.Reads}} {
		o := kind.stats
		if o.Succeeded == 0 && o.Pause.Millis == 0 {
			continue
		}
		fmt.Fprintf(&b, "%-13s %d, %d attempts rejected, %d with an unknown outcome; p50 %s, p99 %s, p99.9 %s\n",
			kind.name, o.Succeeded, o.Refused, o.Unknown,
			load.Millis(o.Latency.P50).Rounded(), load.Millis(o.Latency.P99).Rounded(), load.Millis(o.Latency.P999).Rounded())
		fmt.Fprintf(&b, "longest pause %s, from %s\n", o.Pause.Millis.Rounded(), o.Pause.At.Format("15:04:05.000"))
		if o.Pause.Failures != "" {
			fmt.Fprintf(&b, "  failures: %s\n", o.Pause.Failures)
		}
	}
	for _, sample := range slices.Concat(s.Violations.Samples, v.Samples, s.LateSamples) {
		fmt.Fprintf(&b, "  %s\n", sample)
		for _, line := range sample.History {
			fmt.Fprintf(&b, "    %s\n", line)
		}
	}
	if v.LastError != "" {
		fmt.Fprintf(&b, "some keys could not be read: %s\n", v.LastError)
	}
	if a.OK {
		b.WriteString("no acknowledged write was lost\n")
	} else {
		b.WriteString("VERIFICATION FAILED\n")
	}
	return b.String()
}
