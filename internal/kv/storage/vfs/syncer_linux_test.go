package vfs

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func newTestSyncer(t *testing.T) *syncer {
	s, err := newSyncer()
	if err != nil {
		t.Skipf("AIO is unavailable: %v", err)
	}
	return s
}

func TestSyncerIsReusable(t *testing.T) {
	s := newTestSyncer(t)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer f.Close()
	for i := range 100 {
		_, err := f.WriteAt([]byte{byte(i)}, int64(i)*4096)
		require.NoError(t, err)
		submitted, err := s.sync(f.Fd())
		require.True(t, submitted)
		require.NoError(t, err)
	}
}

// TestSyncerRejectsUnsyncableFile checks that a syncer rejects a pipe and remains usable.
func TestSyncerRejectsUnsyncableFile(t *testing.T) {
	s := newTestSyncer(t)
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	defer w.Close()
	submitted, err := s.sync(w.Fd())
	require.NoError(t, err)
	require.False(t, submitted)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer f.Close()
	submitted, err = s.sync(f.Fd())
	require.NoError(t, err)
	require.True(t, submitted)
}

// TestConcurrentSyncs syncs many files concurrently, both synchronously and asynchronously.
func TestConcurrentSyncs(t *testing.T) {
	dir := t.TempDir()
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			f, err := OS{}.Create(filepath.Join(dir, string(rune('a'+i))))
			if !assert.NoError(t, err) {
				return
			}
			defer f.Close()
			for n := range 50 {
				if n == 10 {
					f.(*osFile).asyncSyncsLeft.Store(minAsyncSyncs)
				}
				_, err := f.WriteAt(make([]byte, 100), int64(n)*100)
				if !assert.NoError(t, err) || !assert.NoError(t, f.SyncData()) {
					return
				}
			}
		})
	}
	all.Wait()
}

// TestLargeSyncIsAsync checks that only a sync above largeSyncBytes uses AIO.
func TestLargeSyncIsAsync(t *testing.T) {
	newTestSyncer(t)
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer f.Close()
	syncers.idle = nil
	for _, write := range []struct{ bytes, syncers int }{{100, 0}, {largeSyncBytes, 0}, {largeSyncBytes + 1, 1}} {
		_, err := f.WriteAt(make([]byte, write.bytes), 0)
		require.NoError(t, err)
		f.(*osFile).asyncSyncsLeft.Store(0) // the previous sync may have been slow
		require.NoError(t, f.SyncData())
		require.Len(t, syncers.idle, write.syncers, "%d bytes", write.bytes)
	}
}

func TestSyncIsAsyncWhenCPUIsBusy(t *testing.T) {
	newTestSyncer(t)
	for syncersUsed, busy := range []bool{false, true} {
		f, err := OS{IsCPUBusy: func() bool { return busy }}.Create(filepath.Join(t.TempDir(), "file"))
		require.NoError(t, err)
		syncers.idle = nil
		require.NoError(t, f.SyncData())
		require.NoError(t, f.Close())
		require.Len(t, syncers.idle, syncersUsed)
	}
}

func TestSlowDiskRarelyBlocksThread(t *testing.T) {
	blocked, async := 0, int32(0)
	for syncs := int32(0); syncs < 20*maxAsyncSyncs; syncs += 1 + async {
		blocked++
		async = nextAsyncSyncs(async, 2*slowSyncDuration)
		require.GreaterOrEqual(t, async, int32(minAsyncSyncs))
	}
	require.Less(t, blocked, 30)
	async = nextAsyncSyncs(async, slowSyncDuration/10)
	require.Zero(t, async, "the disk is fast again")
	require.EqualValues(t, minAsyncSyncs, nextAsyncSyncs(async, 2*slowSyncDuration), "an isolated slow sync starts at the minimum")
}
