package node

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// failingSnapshots fails a node's first snapshots, and advances its clock so that they span more than ten seconds.
type failingSnapshots struct {
	vfs.FS
	clock    *shiftedClock
	attempts atomic.Int64
}

func (f *failingSnapshots) Create(name string) (vfs.File, error) {
	if strings.Contains(name, ".snap") && f.attempts.Add(1) <= 30 {
		f.clock.skip.Add(int64(300 * time.Millisecond))
		return nil, syscall.EIO
	}
	return f.FS.Create(name)
}

func TestSmallFollowerCatchesUpAfterFailingSnapshots(t *testing.T) {
	t.Parallel()
	catchUpSmallFollower(t, func(small *testNode) {
		clock := &shiftedClock{base: time.Now()}
		small.clock, small.fs = clock, &failingSnapshots{FS: small.fs, clock: clock}
	})
}

const followerData = 6 * mib

// followerVolume is a volume of 24 MiB with one replica. Its log syncs only when a write forces it.
type followerVolume struct {
	volume
	fs    *crashfs.FS
	now   int64
	index uint64
	work  func() time.Duration // drives the log, so that no file changes during a measurement
}

// followerVolumeAtLimit returns a volume whose log has just reached its limit.
func followerVolumeAtLimit(t *testing.T) *followerVolume {
	v, ledger := &followerVolume{fs: crashfs.New()}, capacity.New("n1", 0)
	v.fs.SetSize(24 * mib)
	log, _, err := wal.Open(wal.Options{
		FS: v.fs, Dir: "/log", SnapshotDir: "/snapshots", NodeID: "n1", SegmentBytes: mib, ReserveBytes: mib + minSegmentBytes,
		Sync: wal.Interval(time.Hour), SyncMarkerDelay: time.Hour, Manual: func(work func() time.Duration) { v.work = work },
	})
	require.NoError(t, err)
	t.Cleanup(func() { log.Close() })
	v.open(0, log, ledger, spool.In(v.fs, "/snapshots"), mib)
	v.write(&wal.Write{Create: []byte("{}")})
	ledger.Update(capacity.Replica{Member: true, Data: followerData}, capacity.Garbage{})
	for v.acceptsAfter(0) {
		v.receive(900 << 10)
	}
	return v
}

func (v *followerVolume) write(w *wal.Write) {
	w.Replica = 1
	v.log.Append(w)
	v.work()
}

func (v *followerVolume) receive(bytes int) {
	v.index++
	v.write(&wal.Write{Entries: []wal.Entry{{Term: 1, Index: v.index, Data: make([]byte, bytes)}}})
}

// acceptsAfter advances the time, measures the volume and reports whether the log accepts entries.
func (v *followerVolume) acceptsAfter(d time.Duration) bool {
	v.now += int64(d)
	v.work()
	v.check(v.now, false)
	return !v.logLimitReached()
}

func TestLogGrowsPastASpareSegmentOnlyIfThatCanHelpTheSnapshot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		partition uint32
		written   int64
		err       error
		grows     bool
	}{
		"I/O error":                       {written: followerData, err: syscall.EIO},
		"no space far below the estimate": {written: 64 << 10, err: syscall.ENOSPC},
		"larger than the estimate":        {written: followerData, err: syscall.ENOSPC, grows: true},
		"another partition fails":         {partition: 1, err: syscall.EIO, grows: true},
	} {
		t.Run(name, func(t *testing.T) {
			v := followerVolumeAtLimit(t)
			v.snapshotFailed(c.partition, c.written, c.err)
			require.True(t, v.acceptsAfter(time.Second), "deletes may use a spare segment")
			v.receive(900 << 10)
			for range 60 {
				v.snapshotFailed(c.partition, c.written, c.err)
				require.Equal(t, c.grows, v.acceptsAfter(time.Second))
			}
			require.True(t, v.acceptsAfter(time.Second), "a snapshot that is not retried may be waiting for an entry")
		})
	}
}

func TestLogLimitHoldsUntilTheSnapshotIsDurable(t *testing.T) {
	t.Parallel()
	v := followerVolumeAtLimit(t)
	require.NoError(t, v.fs.WriteFile("/snapshots/first", make([]byte, followerData)))
	v.write(&wal.Write{Snapshot: &wal.SnapshotRef{Term: 1, Index: v.index, File: "first", Size: followerData}})
	for range 10 {
		require.False(t, v.acceptsAfter(time.Second))
	}
	v.write(&wal.Write{HardState: &wal.HardState{Term: 1}, ForceSync: true})
	require.True(t, v.acceptsAfter(0))
	s, err := v.log.Space()
	require.NoError(t, err)
	require.False(t, s.SnapshotUnsynced)
}
