package main

import (
	"bufio"

	"github.com/spf13/cobra"
)

func newWALCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "wal",
		Short: "Inspect a node's write-ahead log",
		Long: paragraphs(`
Inspect a node's write-ahead log.

DIR is the node's data directory (its --dir) or the log directory inside it. These commands are read-only. If the node is running,
its newest records may appear incomplete.`),
	}
	var offsets, all bool
	dump := &cobra.Command{
		Use:   "dump DIR",
		Short: "Print the commands in a log",
		Long: paragraphs(`
Print the commands in a log, one per line and in log order, as PUT key value and DEL key. Other commands are printed by name. Keys
and values with special characters are quoted.

Lines that start with # describe the log itself. Older changes are in the snapshot files and no longer in the log. The last
entries may not be committed.`),
		ValidArgsFunction: completeDirs,
		Args:              cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, err := findLog(args[0])
			if err != nil {
				return err
			}
			out, progress := bufio.NewWriter(cmd.OutOrStdout()), newReadProgress(l)
			if !isTerminal(cmd.OutOrStdout()) { // on a terminal, the output itself shows progress
				defer showProgress(cmd.ErrOrStderr(), progress.String)()
			}
			err = dumpLog(out, l, progress, offsets, all)
			if flushed := out.Flush(); err == nil {
				err = flushed
			}
			return err
		},
	}
	dump.Flags().BoolVarP(&offsets, "places", "p", false, "prefix each line with its position: segment, offset, partition, term and index")
	dump.Flags().BoolVarP(&all, "all", "a", false, "also print records without commands")
	cmd.AddCommand(dump, newWALVerifyCommand())
	return cmd
}

// completeDirs completes directory names.
func completeDirs(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveFilterDirs
}

func newWALVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify DIR",
		Short: "Check a log and its snapshots for corruption",
		Long: paragraphs(`
Check a log and its snapshots for corruption. The command reports each damaged location and the partitions that the node would
refuse to load as a result. It is read-only. DIR is the data directory of a stopped node.

The exit code is 1 if anything is damaged. An incomplete write at the end of the log is normal after a crash and does not count as
damage.`),
		ValidArgsFunction: completeDirs,
		Example:           "  kvctl wal verify ringkv-data/n1",
		Args:              cobra.ExactArgs(1),
	}
	out := outputFlag(cmd, "json", "yaml")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := out.check(); err != nil {
			return err
		}
		l, err := findLog(args[0])
		if err != nil {
			return err
		}
		at := newReadProgress(l)
		done := showProgress(cmd.ErrOrStderr(), at.String)
		v, err := verifyLog(l, at)
		done()
		if err != nil {
			return err
		}
		asData, err := out.writeStructured(cmd.OutOrStdout(), v)
		if !asData {
			v.print(cmd.OutOrStdout())
		}
		if err == nil && !v.OK {
			err = errReported
		}
		return err
	}
	return cmd
}
