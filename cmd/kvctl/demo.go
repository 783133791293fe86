package main

import (
	"time"

	"github.com/spf13/cobra"
)

type demoFlags struct {
	binary       string
	keys         int
	rate         float64
	port         int
	keep         bool
	secure       bool
	stageTimeout time.Duration
}

func newDemoCommand() *cobra.Command {
	f := new(demoFlags)
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a one-minute demo of scaling and failover",
		Long: paragraphs(`
Run a one-minute demo of scaling and failover.

The demo starts three nodes on this machine, in a new directory, and writes keys. Under a load that checks every reply, it then
adds two nodes, kills one with SIGKILL and removes one. Finally, it verifies every key and prints the result. The exit code is 1
if any data was lost or any reply was wrong.`),
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := cmd.Flags()
	flags.IntVar(&f.keys, "keys", 100_000, "number of keys")
	flags.Float64Var(&f.rate, "rate", 2000, "operations per second during scaling and failover; 0 means no limit")
	flags.IntVar(&f.port, "port", 0, "first port; 0 picks a free one")
	flags.StringVar(&f.binary, "kvnode", "", "path of the kvnode binary (default: next to kvctl, then in PATH, then kvctl itself)")
	flags.BoolVar(&f.secure, "secure", false, "enable password authentication and TLS between nodes")
	flags.BoolVar(&f.keep, "keep", false, "keep the directory with data and logs")
	durationVar(flags, &f.stageTimeout, "patience", time.Minute, "timeout for each stage")
	return cmd
}
