package wal_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// logWithTornTail returns a log whose last acknowledged entry is corrupted so that it looks like a torn write.
func logWithTornTail(t *testing.T) *crashfs.FS {
	fs := crashfs.New()
	l, _, err := wal.Open(options(fs))
	require.NoError(t, err)
	appendAndWait(t, l, &wal.Write{Partition: 1, Replica: 1, Create: []byte("{}"), HardState: &wal.HardState{Term: 3, Vote: 2}})
	appendAndWait(t, l, oneEntry(3, 1))
	appendAndWait(t, l, oneEntry(3, 2))
	image := fs.Crash(1, 0)
	require.NoError(t, l.Close())
	segment, end, _ := layout(t, image)
	require.NoError(t, image.Flip(segment, end-1, 3))
	return image
}

// TestZeroedLastBatchIsDetected zeroes a last batch that has its sectors to itself, leaving no trace of it. The tail
// must then be unverified, whereas that of an undamaged log must not.
func TestZeroedLastBatchIsDetected(t *testing.T) {
	fs := crashfs.New()
	l, _, err := wal.Open(options(fs))
	require.NoError(t, err)
	appendAndWait(t, l, &wal.Write{Partition: 1, Replica: 1, Create: []byte("{}"), HardState: &wal.HardState{Term: 3, Vote: 2}})
	_, end, _ := layout(t, fs.Crash(1, 0))
	const record, sector = wal.RecordHeader, 512
	for index, size := range []int64{2*sector - end%sector, sector, 3 * sector, 200} {
		w := oneEntry(3, uint64(index+1))
		w.Entries[0].Data = make([]byte, size-record)
		appendAndWait(t, l, w)
		image := fs.Crash(1, 0)
		crashed, unverified := openAndCheckTail(t, image.Crash(1, 0))
		require.False(t, unverified)
		require.NoError(t, crashed.Close())

		segment, to, _ := layout(t, image)
		from := to - size
		require.NoError(t, image.Zero(segment, from, size+sector))
		crashed, unverified = openAndCheckTail(t, image)
		require.EqualValues(t, index, crashed.Group(1).LastIndex())
		require.True(t, unverified, "entry %d, at bytes %d to %d, was acknowledged", index+1, from, to)
		require.NoError(t, crashed.Close())
	}
	require.NoError(t, l.Close())
}

func oneEntry(term, index uint64) *wal.Write {
	return &wal.Write{Partition: 1, Replica: 1, Entries: []wal.Entry{{Term: term, Index: index, Data: []byte("12345678")}}}
}

func appendAndWait(t *testing.T, l *wal.Log, w *wal.Write) {
	done := make(chan struct{})
	w.Done = func() { close(done) }
	l.Append(w)
	<-done
}

// openAndCheckTail opens a log and reports whether its tail is unverified.
func openAndCheckTail(t *testing.T, fs *crashfs.FS) (*wal.Log, bool) {
	l, rec, err := wal.Open(options(fs))
	require.NoError(t, err)
	require.Contains(t, rec.Replicas, uint32(1))
	require.Equal(t, wal.HardState{Term: 3, Vote: 2}, rec.Replicas[1].HardState)
	require.Equal(t, rec.Replicas[1].TailUnverified, l.TailUnverified())
	return l, l.TailUnverified()
}

// TestUnverifiedTailPersistsUntilVerified checks that the flag survives a crash, a clean shutdown and a segment
// rollover.
func TestUnverifiedTailPersistsUntilVerified(t *testing.T) {
	fs := logWithTornTail(t)
	for stop := 1; ; stop++ { // crash at every point of the recovery
		image := fs.Crash(1, 0)
		image.StopAfter(stop)
		l, _, err := wal.Open(options(image))
		if err == nil {
			err = l.Close()
		}
		if err == nil {
			break
		}
		for _, keep := range []float64{0, 0.5, 1} {
			l, unverified := openAndCheckTail(t, image.Crash(keep, uint64(stop)))
			require.True(t, unverified, "crashed after %d operations, keep probability %g", stop, keep)
			require.NoError(t, l.Close())
		}
	}
	l, unverified := openAndCheckTail(t, fs)
	require.True(t, unverified)
	for i := range uint64(200) { // several segments
		w := oneEntry(3, 2+i)
		w.Entries[0].Data = make([]byte, 1000)
		appendAndWait(t, l, w)
	}
	require.NoError(t, l.Close())
	l, unverified = openAndCheckTail(t, fs)
	require.True(t, unverified, "after a clean shutdown")
	appendAndWait(t, l, oneEntry(3, 202))
	crashed, unverified := openAndCheckTail(t, fs.Crash(1, 0))
	require.True(t, unverified, "after a crash")
	require.NoError(t, crashed.Close())
	require.NoError(t, l.Close())
}

// TestVerifiedTailSurvivesRestart checks that the tail stays verified after a clean shutdown and after a crash.
func TestVerifiedTailSurvivesRestart(t *testing.T) {
	fs := logWithTornTail(t)
	l, unverified := openAndCheckTail(t, fs)
	require.True(t, unverified)
	l.MarkTailVerified()
	require.NoError(t, l.Close())
	l, unverified = openAndCheckTail(t, fs)
	require.False(t, unverified)
	appendAndWait(t, l, oneEntry(3, 2))
	crashed, unverified := openAndCheckTail(t, fs.Crash(0, 0))
	require.False(t, unverified, "nothing was truncated")
	require.NoError(t, crashed.Close())
	require.NoError(t, l.Close())
}
