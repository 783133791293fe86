package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

func TestSpaceCountsWriteLargerThanSegment(t *testing.T) {
	const segment, size = 64 << 10, 1 << 20
	fs := crashfs.New()
	fs.SetSize(4 * size)
	l, _, err := Open(Options{FS: fs, Dir: "/log", SnapshotDir: "/snapshots", NodeID: "n1", SegmentBytes: segment})
	require.NoError(t, err)
	defer l.Close()
	done := make(chan struct{})
	l.Append(&Write{
		Partition: 1, Replica: 1, Create: []byte("{}"), Entries: []Entry{{Term: 1, Index: 1, Data: make([]byte, size)}},
		Done: func() { close(done) },
	})
	<-done
	s, err := l.Space()
	require.NoError(t, err)
	require.Greater(t, s.Needed+s.Retained, int64(size))
	require.Greater(t, s.Written, int64(size))
	require.Equal(t, l.Appended(), s.Written)
}
