package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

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
