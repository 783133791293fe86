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
		t.Skipf("no AIO here: %v", err)
	}
	return s
}

func TestASyncerSyncsAgainAndAgain(t *testing.T) {
	s := newTestSyncer(t)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer f.Close()
	for i := range 100 {
		_, err := f.WriteAt([]byte{byte(i)}, int64(i)*4096)
		require.NoError(t, err)
		begun, err := s.sync(f.Fd())
		require.True(t, begun)
		require.NoError(t, err)
	}
}

// TestSyncerRejectsUnsyncableFile checks that a syncer rejects a pipe and remains usable.
func TestASyncerRefusesWhatCannotBeSynced(t *testing.T) {
	s := newTestSyncer(t)
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	defer w.Close()
	begun, err := s.sync(w.Fd())
	require.NoError(t, err)
	require.False(t, begun)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer f.Close()
	begun, err = s.sync(f.Fd())
	require.NoError(t, err)
	require.True(t, begun)
}

// TestConcurrentSyncs syncs many files concurrently, both synchronously and asynchronously.
func TestSyncsAtOneTime(t *testing.T) {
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
					f.(*osFile).spared.Store(sparedSyncs)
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
func TestABigSyncBlocksNoThread(t *testing.T) {
	newTestSyncer(t)
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer f.Close()
	syncers.idle = nil
	for _, write := range []struct{ bytes, syncers int }{{100, 0}, {bigSync, 0}, {bigSync + 1, 1}} {
		_, err := f.WriteAt(make([]byte, write.bytes), 0)
		require.NoError(t, err)
		f.(*osFile).spared.Store(0) // the previous sync may have been slow
		require.NoError(t, f.SyncData())
		require.Len(t, syncers.idle, write.syncers, "%d bytes", write.bytes)
	}
}

func TestASyncBlocksNoThreadWhoseProcessorIsWanted(t *testing.T) {
	newTestSyncer(t)
	for syncersUsed, isWanted := range []bool{false, true} {
		f, err := OS{IsWanted: func() bool { return isWanted }}.Create(filepath.Join(t.TempDir(), "file"))
		require.NoError(t, err)
		syncers.idle = nil
		require.NoError(t, f.SyncData())
		require.NoError(t, f.Close())
		require.Len(t, syncers.idle, syncersUsed)
	}
}

func TestASlowDiskHardlyEverBlocksAThread(t *testing.T) {
	blocked, spared := 0, int32(0)
	for syncs := int32(0); syncs < 20*mostSpared; syncs += 1 + spared {
		blocked++
		spared = toSpare(spared, 2*longSync)
		require.GreaterOrEqual(t, spared, int32(sparedSyncs))
	}
	require.Less(t, blocked, 30)
	spared = toSpare(spared, longSync/10)
	require.Zero(t, spared, "it is fast again")
	require.EqualValues(t, sparedSyncs, toSpare(spared, 2*longSync), "one that was slow among many fast ones")
}
