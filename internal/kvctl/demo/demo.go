// Package demo shows scaling and failover on a temporary local cluster. Under a load that checks every reply, it adds nodes, kills one
// and removes one, and then verifies every key.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/load"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// The size of the demo cluster.
const (
	initialNodes = 3
	addedNodes   = 2
	replicas     = 3
)

// Options configure a demo.
type Options struct {
	Binary       string // see localcluster.FindBinary
	Keys         int
	Rate         float64 // operations per second; 0 means no limit
	Port         int     // the first port; 0 picks a free one
	Keep         bool    // keep the directory even after a success
	Secure       bool
	StageTimeout time.Duration
	// Out receives a line for each stage and the report, and Err the name of a directory that is kept.
	Out, Err io.Writer
	// ShowProgress shows that a stage is running until done is called, which may happen more than once.
	ShowProgress func(stage string) (done func())
}

// ErrFailed means that data was lost or a reply was wrong. The report has the details.
var ErrFailed = errors.New("the verification failed")

// Run runs the demo and prints its results.
func Run(ctx context.Context, o Options) (err error) {
	options := localcluster.Options{
		Nodes: initialNodes, ReplicationFactor: replicas, Port: o.Port, Secure: o.Secure,
		Logger: slog.New(slog.DiscardHandler), // the stages print their own output
	}
	if options.Binary, err = localcluster.FindBinary(o.Binary); err != nil {
		return err
	}
	if options.Port == 0 {
		if options.Port, err = localcluster.FreePort(initialNodes + addedNodes); err != nil {
			return err
		}
	}
	if options.Dir, err = os.MkdirTemp("", "ringkv-demo-"); err != nil {
		return err
	}
	defer func() {
		if o.Keep || err != nil {
			fmt.Fprintf(o.Err, "data and logs are in %s\n", options.Dir)
			return
		}
		err = os.RemoveAll(options.Dir)
	}()

	c, err := localcluster.Open(options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- c.Run(ctx)
	}()
	defer func() {
		cancel()
		err = errors.Join(err, <-ended)
	}()
	d := &demo{Options: o, cluster: c, target: target.NewLocal(options.Dir), report: report{start: time.Now()}}
	return d.runStages(ctx)
}

// runStages runs the stages in order against the running cluster.
func (d *demo) runStages(ctx context.Context) error {
	if err := d.stage(ctx, "starting the nodes", d.start); err != nil {
		return err
	}
	if err := d.stage(ctx, "writing the keys", d.fill); err != nil {
		return err
	}
	loadCtx, stopLoad := context.WithCancel(ctx)
	loadEnded := make(chan error, 1)
	go func() { loadEnded <- d.load.Run(loadCtx) }()
	err := d.stage(ctx, "adding nodes", d.grow)
	if err == nil {
		err = d.stage(ctx, "killing a node and waiting for it to recover", d.kill)
	}
	if err == nil {
		err = d.stage(ctx, "removing a node", d.shrink)
	}
	stopLoad()
	if err = errors.Join(err, <-loadEnded); err != nil {
		return err
	}
	if err := d.stage(ctx, "verifying all keys", d.verify); err != nil {
		return err
	}
	fmt.Fprint(d.Out, d.report.String())
	if !d.report.final.OK {
		return ErrFailed
	}
	return nil
}

// report is the summary printed at the end of the demo.
type report struct {
	start  time.Time
	moved  moveStats
	final  load.Report
	phases []string // names of the stages run under load
}

// String formats the report for display.
func (r *report) String() string {
	var b strings.Builder
	stats, v := r.final.Stats, r.final.Verification
	var longest load.Pause
	var when string
	for _, name := range r.phases {
		if p := stats.Phase(name).LongestPause(); p.Millis > longest.Millis {
			longest, when = p, name
		}
	}
	fmt.Fprintf(&b, "\nkeys            %d acknowledged, %d read back\n", v.Acknowledged, v.Read)
	fmt.Fprintf(&b, "lost            %d\n", v.Lost+v.Wrong)
	fmt.Fprintf(&b, "replies checked %d reads and %d writes; %d wrong\n",
		stats.Total.Reads.Succeeded+uint64(v.Read), stats.Total.Writes.Succeeded, stats.Violations.Total()+uint64(v.Lost+v.Wrong))
	fmt.Fprintf(&b, "moved           %d replicas with %d keys\n", r.moved.partitions, r.moved.keys)
	fmt.Fprintf(&b, "longest pause   %s, %s\n", longest.Millis.Rounded(), when)
	fmt.Fprintf(&b, "took            %s\n", since(r.start))
	for _, sample := range append(stats.Violations.Samples, v.Samples...) {
		fmt.Fprintf(&b, "  %s\n", sample)
	}
	return b.String()
}
