package wal_test

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/seeds"
)

// TestSegmentIsNotDeletedBeforeItIsSealed compacts every entry at once, so each segment is obsolete by the time the writer
// leaves it. The writer still has to write its last marker, and the file manager has to sync that.
func TestSegmentIsNotDeletedBeforeItIsSealed(t *testing.T) {
	onSlowDisk(t, func(t *testing.T, s *script) {
		for i := uint64(1); i <= 1000; i++ {
			compact := &wal.Write{
				Partition: 1, Replica: 1, HardState: &wal.HardState{Term: 1, Commit: i}, Snapshot: &wal.SnapshotRef{Term: 1, Index: i},
			}
			if !s.do(put(1, i, segmentBytes/4)) || !s.do(compact) {
				t.Fatal(<-s.fatal)
			}
		}
		time.Sleep(time.Second)
		require.EqualValues(t, segmentBytes, s.log.Usage().Log, "only the active segment is left")
	})
}

func TestRandomWorkloadOnSlowDisk(t *testing.T) {
	onSlowDisk(t, func(t *testing.T, s *script) { require.True(t, s.run(3000)) })
}

// onSlowDisk runs a workload on a disk whose random delays interleave the writer and the file manager in many ways.
// It checks that the log reports no problem, and recovers every write.
func onSlowDisk(t *testing.T, workload func(*testing.T, *script)) {
	fs := crashfs.New()
	var s *script
	synctest.Test(t, func(t *testing.T) {
		var problems strings.Builder
		s = startScript(t, fs, func(o *wal.Options) {
			o.FS = &slowFS{FS: fs, rng: seeds.Rand(t)}
			o.Logger = slog.New(slog.NewTextHandler(&problems, &slog.HandlerOptions{Level: slog.LevelWarn}))
		})
		defer func() { _ = s.log.Close() }() // ends the log's goroutines if the workload fails
		workload(t, s)
		require.NoError(t, s.log.Close())
		require.Empty(t, problems.String())
	})
	require.NoError(t, recoverAndCheck(t, fs.Crash(0, 0), &s.history).Close())
}

// slowFS delays each write and sync by a random time.
type slowFS struct {
	vfs.FS
	mu  sync.Mutex
	rng *rand.Rand
}

func (fs *slowFS) delay() {
	fs.mu.Lock()
	d := time.Microsecond << fs.rng.IntN(14)
	fs.mu.Unlock()
	time.Sleep(d)
}

func (fs *slowFS) Create(name string) (vfs.File, error) { return fs.wrap(fs.FS.Create(name)) }

func (fs *slowFS) OpenReadWrite(name string) (vfs.File, error) {
	return fs.wrap(fs.FS.OpenReadWrite(name))
}

func (fs *slowFS) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{File: f, fs: fs}, nil
}

func (fs *slowFS) SyncDir(dir string) error {
	fs.delay()
	return fs.FS.SyncDir(dir)
}

func (fs *slowFS) Remove(name string) error {
	fs.delay()
	return fs.FS.Remove(name)
}

type slowFile struct {
	vfs.File
	fs *slowFS
}

func (f slowFile) WriteAt(p []byte, off int64) (int, error) {
	f.fs.delay()
	return f.File.WriteAt(p, off)
}

func (f slowFile) SyncData() error {
	f.fs.delay()
	return f.File.SyncData()
}
