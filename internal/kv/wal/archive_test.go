package wal_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// logWithArchiveBacklog returns a log with 100 entries that only the archive still needs.
func filled(t *testing.T, fs *crashfs.FS) *script {
	s := started(t, fs, func(o *wal.Options) { o.KeepForArchive = true })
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

func becomes(t *testing.T, from uint64, g *wal.Group) {
	t.Helper()
	require.Eventually(t, func() bool { return g.FirstIndex() > from }, patience, time.Millisecond)
}

func TestEntriesStayUntilTheyAreArchived(t *testing.T) {
	fs := crashfs.New()
	s := filled(t, fs)
	require.NoError(t, s.log.Close())
	o := options(fs)
	o.KeepForArchive = true
	log, _, err := wal.Open(o) // immediately checks for obsolete segments
	require.NoError(t, err)
	es, err := log.Group(1).Entries(1, 101, 1<<20)
	require.NoError(t, err)
	require.Len(t, es, 100)

	log.Group(1).Archived(50)
	compact(log)
	becomes(t, 20, log.Group(1))
	require.LessOrEqual(t, log.Group(1).FirstIndex(), uint64(51))
	log.KeepForArchive(false)
	compact(log)
	becomes(t, 80, log.Group(1))
	require.NoError(t, log.Close())
}

func TestAnArchiveDoesNotFillTheVolume(t *testing.T) {
	fs := crashfs.New()
	s := filled(t, fs)
	first := s.log.Group(1).FirstIndex()
	require.EqualValues(t, 1, first)
	fs.SetSize(1 << 20) // the backlog may use a tenth of this
	compact(s.log)
	becomes(t, 1, s.log.Group(1))
	require.Less(t, s.log.Group(1).FirstIndex(), uint64(60))
	require.NoError(t, s.log.Close())
}
