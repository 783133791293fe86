// Package walinspect reads the write-ahead log in a node's directory, without changing it. It lists the commands in the log, and
// checks the log and its snapshots as the node would when it starts.
package walinspect

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
)

// Log is the log of one node, for one call to Dump or Verify.
type Log struct {
	dir      string
	segments int          // total number of segments
	last     uint64       // segment of the last record that was read
	started  atomic.Int64 // segments reached so far
}

// Find locates the log, given a node's directory, its data directory or the log directory itself.
func Find(dir string) (*Log, error) {
	if info, err := os.Stat(dir); err != nil {
		return nil, err
	} else if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory", dir)
	}
	for _, log := range []string{filepath.Join(dir, "log"), filepath.Join(dir, "data", "log"), dir} {
		if segments, err := filepath.Glob(filepath.Join(log, "*.wal")); err == nil && len(segments) > 0 {
			return &Log{dir: log, segments: len(segments)}, nil
		}
	}
	return nil, fmt.Errorf("no write-ahead log found in %s", dir)
}

// reached notes that a record was read from segment.
func (l *Log) reached(segment uint64) {
	if segment != l.last {
		l.last = segment
		l.started.Add(1)
	}
}

// Progress says how much of the log has been read. It may be called during Dump and Verify.
func (l *Log) Progress() string {
	return fmt.Sprintf("reading the log: segment %d of %d", max(l.started.Load(), 1), l.segments)
}
