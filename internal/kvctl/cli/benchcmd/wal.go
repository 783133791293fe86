package benchcmd

import (
	"bufio"
	"cmp"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/walinspect"
)

func newWALCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "wal",
		Short: "Inspect a node's write-ahead log",
		Long: `
Inspect a node's write-ahead log.

DIR is the node's data directory (its --dir) or the log directory inside it. These commands are read-only. If the node is running,
its newest records may appear incomplete.`,
	}
	var options walinspect.DumpOptions
	dump := &cobra.Command{
		Use:   "dump DIR",
		Short: "Print the commands in a log",
		Long: `
Print the commands in a log, one per line and in log order, as PUT key value and DEL key. Other commands are printed by name. Keys
and values with special characters are quoted.

Lines that start with # describe the log itself. Older changes are in the snapshot files and no longer in the log. The last
entries may not be committed.`,
		ValidArgsFunction: session.CompleteDirs,
		Args:              cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, err := walinspect.Find(args[0])
			if err != nil {
				return err
			}
			out := bufio.NewWriter(cmd.OutOrStdout())
			if !display.IsTerminal(cmd.OutOrStdout()) { // on a terminal, the output itself shows progress
				defer display.ShowProgress(cmd.ErrOrStderr(), l.Progress)()
			}
			damaged, err := l.Dump(out, options)
			if err == nil && damaged {
				err = cmdline.ErrReported
			}
			return cmp.Or(err, out.Flush())
		},
	}
	dump.Flags().BoolVarP(&options.Places, "places", "p", false,
		"prefix each line with its position: segment, offset, partition, term and index")
	dump.Flags().BoolVarP(&options.All, "all", "a", false, "also print records without commands")
	cmd.AddCommand(dump, newWALVerifyCommand())
	return cmd
}

func newWALVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify DIR",
		Short: "Check a log and its snapshots for corruption",
		Long: `
Check a log and its snapshots for corruption. The command reports each damaged location and the partitions that the node would
refuse to load as a result. It is read-only. DIR is the data directory of a stopped node.

The exit code is 1 if anything is damaged. An incomplete write at the end of the log is normal after a crash and does not count as
damage.`,
		ValidArgsFunction: session.CompleteDirs,
		Example:           "  kvctl wal verify ringkv-data/n1",
		Args:              cobra.ExactArgs(1),
	}
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		l, err := walinspect.Find(args[0])
		if err != nil {
			return err
		}
		done := display.ShowProgress(cmd.ErrOrStderr(), l.Progress)
		v, err := l.Verify()
		done()
		if err != nil {
			return err
		}
		asData, err := out.WriteStructured(cmd.OutOrStdout(), v)
		if !asData {
			v.Print(cmd.OutOrStdout())
		}
		if err == nil && !v.OK {
			err = cmdline.ErrReported
		}
		return err
	}
	return cmd
}
