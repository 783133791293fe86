package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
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

// logDirs are a node's log and snapshot directories.
type logDirs struct{ log, snapshots string }

// findLog locates the log, given a node's directory, its data directory or the log directory itself.
func findLog(dir string) (logDirs, error) {
	if info, err := os.Stat(dir); err != nil {
		return logDirs{}, err
	} else if !info.IsDir() {
		return logDirs{}, fmt.Errorf("%s is not a directory", dir)
	}
	for _, log := range []string{filepath.Join(dir, "log"), filepath.Join(dir, "data", "log"), dir} {
		if segments, err := filepath.Glob(filepath.Join(log, "*.wal")); err == nil && len(segments) > 0 {
			return logDirs{log: log, snapshots: filepath.Join(filepath.Dir(log), "snapshots")}, nil
		}
	}
	return logDirs{}, fmt.Errorf("no write-ahead log found in %s", dir)
}

// dumpLog prints the contents of the log. It returns errReported if any of it is corrupt.
func dumpLog(out io.Writer, l logDirs, progress *readProgress, offsets, all bool) error {
	var damaged bool
	for item, err := range wal.Dump(vfs.OS{}, l.log) {
		if err != nil {
			return err
		}
		if item.Damage != nil {
			damaged = damaged || !item.Torn
			fmt.Fprintf(out, "# %s\n", describeDamage(&item))
			continue
		}
		r := &item.Record
		progress.reached(r.Segment)
		prefix := ""
		if offsets {
			prefix = recordPosition(r) + " "
		}
		lines, err := commandLines(r)
		if err != nil {
			damaged = true
			fmt.Fprintf(out, "# %s: %v\n", recordPosition(r), err)
			continue
		}
		if lines == nil && all {
			fmt.Fprintf(out, "# %s\n", describeRecord(r))
		}
		for _, line := range lines {
			fmt.Fprintf(out, "%s%s\n", prefix, line)
		}
	}
	if damaged {
		return errReported
	}
	return nil
}

// completeDirs completes directory names.
func completeDirs(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveFilterDirs
}

// readProgress tracks how much of a log has been read. One goroutine updates it, and others may call String
// concurrently.
type readProgress struct {
	segments int // total number of segments
	last     uint64
	started  atomic.Int64 // segments reached so far
}

func newReadProgress(l logDirs) *readProgress {
	segments, _ := filepath.Glob(filepath.Join(l.log, "*.wal")) // the pattern is valid
	return &readProgress{segments: len(segments)}
}

// reached notes that a record was read from segment.
func (r *readProgress) reached(segment uint64) {
	if segment != r.last {
		r.last = segment
		r.started.Add(1)
	}
}

// String formats the progress for display.
func (r *readProgress) String() string {
	return fmt.Sprintf("reading the log: segment %d of %d", max(r.started.Load(), 1), r.segments)
}
