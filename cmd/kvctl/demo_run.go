package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/load"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// The size of the demo cluster.
const (
	demoNodes    = 3
	demoNewNodes = 2
	demoReplicas = 3
)

func (f *demoFlags) run(cmd *cobra.Command) (err error) {
	options := localcluster.Options{
		Nodes: demoNodes, ReplicationFactor: demoReplicas, Port: f.port, Secure: f.secure,
		Logger: slog.New(slog.DiscardHandler), // the stages print their own output
	}
	if options.Binary, err = localcluster.FindBinary(f.binary); err != nil {
		return err
	}
	if options.Port == 0 {
		if options.Port, err = localcluster.FreePort(demoNodes + demoNewNodes); err != nil {
			return err
		}
	}
	if options.Dir, err = os.MkdirTemp("", "ringkv-demo-"); err != nil {
		return err
	}
	defer func() {
		if f.keep || err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "data and logs are in %s\n", options.Dir)
			return
		}
		err = os.RemoveAll(options.Dir)
	}()

	c, err := localcluster.Open(options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ctx, cancel := context.WithCancel(cmd.Context())
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- c.Run(ctx)
	}()
	defer func() {
		cancel()
		err = errors.Join(err, <-ended)
	}()
	return newDemo(f, c, target.NewLocal(options.Dir), cmd.OutOrStdout(), cmd.ErrOrStderr()).runStages(ctx)
}

// demoReport is the summary printed at the end of the demo.
type demoReport struct {
	start  time.Time
	moved  moveStats
	final  load.Report
	phases []string // names of the stages run under load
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
	fmt.Fprint(d.out, d.report.String())
	if !d.report.final.OK {
		return errReported
	}
	return nil
}
