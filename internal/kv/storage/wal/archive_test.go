package wal_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// logWithArchiveBacklog returns a log with 100 entries that only the archive still needs.
func logWithArchiveBacklog(t *testing.T, fs *crashfs.FS) *script {
	s := startScript(t, fs, func(o *wal.Options) { o.KeepForArchive = true })
	for i := uint64(1); i <= 100; i++ {
		require.True(t, s.do(put(1, i, 1000)))
	}
	compact(s.log)
	return s
}

// compact writes a snapshot record, which makes the log check for obsolete segments.
func compact(log *wal.Log) {
	done := make(chan struct{})
	log.Append(&wal.Write{Partition: 1, Replica: 1, Snapshot: &wal.SnapshotRef{Term: 1, Index: 100}, Done: func() { close(done) }})
	<-done
}

func awaitFirstIndexAbove(t *testing.T, from uint64, g *wal.Group) {
	t.Helper()
	require.Eventually(t, func() bool { return g.FirstIndex() > from }, waitTimeout, time.Millisecond)
}

func TestEntriesRetainedUntilArchived(t *testing.T) {
	fs := crashfs.New()
	s := logWithArchiveBacklog(t, fs)
	require.NoError(t, s.log.Close())
	o := options(fs)
	o.KeepForArchive = true
	log, _, err := wal.Open(o) // immediately checks for obsolete segments
	require.NoError(t, err)
	es, err := log.Group(1).Entries(1, 101, 1<<20)
	require.NoError(t, err)
	require.Len(t, es, 100)

	log.Group(1).MarkArchived(50)
	compact(log)
	awaitFirstIndexAbove(t, 20, log.Group(1))
	require.LessOrEqual(t, log.Group(1).FirstIndex(), uint64(51))
	log.KeepForArchive(false)
	compact(log)
	awaitFirstIndexAbove(t, 80, log.Group(1))
	require.NoError(t, log.Close())
}

func TestArchiveBacklogGrowsWhileTheVolumeHasRoom(t *testing.T) {
	fs := crashfs.New()
	s := logWithArchiveBacklog(t, fs)
	first := s.log.Group(1).FirstIndex()
	require.EqualValues(t, 1, first)
	u, err := fs.Usage("/")
	require.NoError(t, err)
	used := int64(u.Total - u.Free)
	fs.SetSize(3 * used) // the backlog has more than a tenth, but there is room
	awaitBacklog := func(holds func(wal.Backlog) bool) {
		require.Eventually(t, func() bool { compact(s.log); return holds(s.log.Backlog()) }, waitTimeout, time.Millisecond)
	}
	awaitBacklog(func(b wal.Backlog) bool { return b.Bytes > 3*used/10 && b.Limit > b.Bytes && b.Limit < 3*used })
	compact(s.log)
	require.Zero(t, s.log.Backlog().Dropped)
	require.EqualValues(t, 1, s.log.Group(1).FirstIndex())

	fs.SetSize(used + used/20)
	awaitBacklog(func(b wal.Backlog) bool { return b.Dropped > 0 })
	awaitFirstIndexAbove(t, 1, s.log.Group(1))
	require.NoError(t, s.log.Close())
}
