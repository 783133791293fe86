package wal

import (
	"log/slog"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// TestSegmentPreallocationIsPaced checks that the next segment is zeroed gradually, because a sync also waits for
// concurrent writes to other files.
func TestSegmentPreallocationIsPaced(t *testing.T) {
	const size = 64 * zeroChunk
	k := newFileManager(&Log{opts: Options{FS: crashfs.New(), Dir: "/", SegmentBytes: size}})
	filled := func(end int64) int64 {
		k.paceFill(end)
		for k.fillDue() {
			require.True(t, k.prepare())
		}
		return k.filled.Load()
	}
	for range 2 {
		require.Zero(t, filled(size/8-1), "a nearly empty segment needs no spare file")
		require.EqualValues(t, size/2, filled(size/2), "halfway between 1/8 and 7/8 full")
		require.Empty(t, k.prepared)
		require.EqualValues(t, size, filled(size-size/8))
		p, err := k.handOver(<-k.prepared)
		require.NoError(t, err)
		require.EqualValues(t, size, p.bytes)
	}
	require.Zero(t, filled(size/8-1))
	require.EqualValues(t, size, filled(size), "the writer is waiting for the spare file")
}

// TestSpareFileIsDeletedAfterFailedRename checks that the file is still tracked as the spare if its rename cannot be
// synced. Otherwise it would use space until the next restart.
func TestSpareFileIsDeletedAfterFailedRename(t *testing.T) {
	fs := crashfs.New()
	k := newFileManager(&Log{opts: Options{FS: fs, Dir: "/", SegmentBytes: zeroChunk, Logger: slog.New(slog.DiscardHandler)}})
	require.NoError(t, fs.WriteFile("/"+spareName, make([]byte, zeroChunk)))
	k.spare = "/" + spareName
	fs.Fail(crashfs.OpSyncDir, "", 1, syscall.ENOSPC)
	k.paceFill(zeroChunk)
	require.False(t, k.prepare(), "the volume is full")
	files, err := fs.List("/")
	require.NoError(t, err)
	require.Empty(t, files, "the spare file must be deleted to free space")
}
