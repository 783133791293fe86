package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"path"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// Sync is the policy for when the log calls fdatasync. The zero value is Always.
type Sync time.Duration

// Always syncs every batch before its Done callbacks run.
const Always Sync = 0

// Interval returns a policy that syncs at most once every d, which is raised to at least a millisecond. Done then runs
// as soon as a write has reached the operating system: a process crash loses nothing, and a machine crash loses up to
// the last d of acknowledged writes. Terms, votes, replica creations and removals, ForceSync writes and Meta are still
// synced immediately.
func Interval(d time.Duration) Sync { return Sync(max(d, time.Millisecond)) }

// DefaultTailBytes is the default of Options.TailBytes.
const DefaultTailBytes = 8 << 20

// Options configure Open.
type Options struct {
	// FS is the file system; nil means the operating system's.
	FS vfs.FS
	// Dir holds the log. It is created if missing, and locked while the log is open.
	Dir string
	// SnapshotDir holds the snapshot files and nothing else: unknown files in it
	// are removed by Open. "" means Dir/snapshots.
	SnapshotDir string
	// NodeID identifies the log's owner, in at most 128 bytes. Open rejects another node's log. If it is empty, Open
	// accepts the ID in the log and fails if there is no log yet.
	NodeID string

	// SegmentBytes is the size of a segment file, between 32 KiB and 1 GiB; 0 means 64 MiB. A larger Write extends its
	// segment.
	SegmentBytes int64
	// RetainBytes is how many bytes of obsolete segments are retained, so that a slightly lagging follower can catch up
	// from entries instead of a snapshot; 0 means SegmentBytes, negative means none.
	RetainBytes int64
	// TailBytes is the size of the cache of recent entries; 0 means DefaultTailBytes. Older entries are read from disk.
	TailBytes int64
	// ReserveBytes is the size of the ballast file, which is deleted when the volume is full so that the log can still
	// be compacted. 0 means none.
	ReserveBytes int64

	// The initial settings of Log.KeepForArchive and Log.KeepForStandby.
	KeepForArchive, KeepForStandby bool

	// Sync is the initial sync policy.
	Sync Sync
	// SyncMarkerDelay is how long the log must be idle before it writes a sync marker, which records the synced offset
	// outside the log's tail; 0 means 100 ms.
	SyncMarkerDelay time.Duration

	// Clock returns the current time; nil means time.Now.
	Clock func() time.Time
	// Manual, if not nil, stops the log from starting goroutines. The log calls Manual whenever it has work, passing
	// the function that does it. That function returns the delay after which it should be called again; 0 means not
	// until the next call to Manual. This is for simulations, where one goroutine drives many logs.
	Manual func(work func() time.Duration)

	// Logger receives messages for the operator; nil means slog.Default().
	Logger *slog.Logger
	// Fatal is called once, from the writer goroutine, after an unrecoverable error. It should exit the process. nil
	// means panic.
	Fatal func(error)
}

// MaxRecordBytes is the largest payload of a record.
const MaxRecordBytes = 1 << 30

const (
	minSegmentBytes = 32 << 10
	maxSegmentBytes = 1 << 30
)

func (o *Options) ensureDefaults() error {
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.Dir == "" {
		return errors.New("the log directory is not set")
	}
	if o.SnapshotDir == "" {
		o.SnapshotDir = path.Join(o.Dir, "snapshots")
	}
	if len(o.NodeID) > maxNodeID {
		return fmt.Errorf("node ID %q is longer than %d bytes", o.NodeID, maxNodeID)
	}
	if o.SegmentBytes == 0 {
		o.SegmentBytes = 64 << 20
	}
	if o.SegmentBytes < minSegmentBytes || o.SegmentBytes > maxSegmentBytes {
		return fmt.Errorf("segment size %d is not between %d and %d bytes", o.SegmentBytes, minSegmentBytes, maxSegmentBytes)
	}
	if o.RetainBytes == 0 {
		o.RetainBytes = o.SegmentBytes
	}
	if o.TailBytes == 0 {
		o.TailBytes = DefaultTailBytes
	}
	if o.SyncMarkerDelay == 0 {
		o.SyncMarkerDelay = 100 * time.Millisecond
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Fatal == nil {
		o.Fatal = func(err error) { panic(err) }
	}
	return nil
}
