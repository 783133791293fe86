package runcmd

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/demo"
)

func newDemoCommand() *cobra.Command {
	var o demo.Options
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a one-minute demo of scaling and failover",
		Long: `
Run a one-minute demo of scaling and failover.

The demo starts three nodes on this machine, in a new directory, and writes keys. Under a load that checks every reply, it then
adds two nodes, kills one with SIGKILL and removes one. Finally, it verifies every key and prints the result. The exit code is 1
if any data was lost or any reply was wrong.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Out, o.Err = cmd.OutOrStdout(), cmd.ErrOrStderr()
			o.ShowProgress = func(stage string) func() { return display.ShowProgress(o.Err, func() string { return stage }) }
			err := demo.Run(cmd.Context(), o)
			if errors.Is(err, demo.ErrFailed) {
				return cmdline.ErrReported
			}
			return err
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&o.Keys, "keys", 100_000, "number of keys")
	flags.Float64Var(&o.Rate, "rate", 2000, "operations per second during scaling and failover; 0 means no limit")
	flags.IntVar(&o.Port, "port", 0, "first port; 0 picks a free one")
	flags.StringVar(&o.Binary, "kvnode", "", "path of the kvnode binary (default: next to kvctl, then in PATH, then kvctl itself)")
	flags.BoolVar(&o.Secure, "secure", false, "enable password authentication and TLS between nodes")
	flags.BoolVar(&o.Keep, "keep", false, "keep the directory with data and logs")
	cmdline.DurationVar(flags, &o.StageTimeout, "patience", time.Minute, "timeout for each stage")
	return cmd
}
