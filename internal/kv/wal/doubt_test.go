package wal_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// logWithTornTail returns a log whose last acknowledged entry is corrupted so that it looks like a torn write.
func cutLog(t *testing.T) *crashfs.FS {
	fs := crashfs.New()
	l, _, err := wal.Open(options(fs))
	require.NoError(t, err)
	store(t, l, &wal.Write{Partition: 1, Replica: 1, Create: []byte("{}"), HardState: &wal.HardState{Term: 3, Vote: 2}})
	store(t, l, oneEntry(3, 1))
	store(t, l, oneEntry(3, 2))
	image := fs.Crash(1, 0)
	require.NoError(t, l.Close())
	segment, end, _ := layout(t, image)
	require.NoError(t, image.Flip(segment, end-1, 3))
	return image
}

// TestZeroedLastBatchIsDetected zeroes a last batch that has its sectors to itself, leaving no trace of it. The tail
// must then be unverified, whereas that of an undamaged log must not.
func TestALastBatchThatIsNothingButZerosIsMissed(t *testing.T) {
	fs := crashfs.New()
	l, _, err := wal.Open(options(fs))
	require.NoError(t, err)
	store(t, l, &wal.Write{Partition: 1, Replica: 1, Create: []byte("{}"), HardState: &wal.HardState{Term: 3, Vote: 2}})
	_, end, _ := layout(t, fs.Crash(1, 0))
	const record, sector = 48, 512
	for index, size := range []int64{2*sector - end%sector, sector, 3 * sector, 200} {
		w := oneEntry(3, uint64(index+1))
		w.Entries[0].Data = make([]byte, size-record)
		store(t, l, w)
		image := fs.Crash(1, 0)
		crashed, doubt := doubtful(t, image.Crash(1, 0))
		require.False(t, doubt)
		require.NoError(t, crashed.Close())

		segment, to, _ := layout(t, image)
		from := to - size
		require.NoError(t, image.Zero(segment, from, size+sector))
		crashed, doubt = doubtful(t, image)
		require.EqualValues(t, index, crashed.Group(1).LastIndex())
		require.True(t, doubt, "entry %d, at bytes %d to %d, was acknowledged", index+1, from, to)
		require.NoError(t, crashed.Close())
	}
	require.NoError(t, l.Close())
}

func oneEntry(term, index uint64) *wal.Write {
	return &wal.Write{Partition: 1, Replica: 1, Entries: []wal.Entry{{Term: term, Index: index, Data: []byte("12345678")}}}
}

func store(t *testing.T, l *wal.Log, w *wal.Write) {
	done := make(chan struct{})
	w.Done = func() { close(done) }
	l.Append(w)
	<-done
}

// openAndCheckTail opens a log and reports whether its tail is unverified.
func doubtful(t *testing.T, fs *crashfs.FS) (*wal.Log, bool) {
	l, rec, err := wal.Open(options(fs))
	require.NoError(t, err)
	require.Contains(t, rec.Replicas, uint32(1))
	require.Equal(t, wal.HardState{Term: 3, Vote: 2}, rec.Replicas[1].HardState)
	require.Equal(t, rec.Replicas[1].Doubtful, l.Doubtful())
	return l, l.Doubtful()
}

// TestUnverifiedTailPersistsUntilVerified checks that the flag survives a crash, a clean shutdown and a segment
// rollover.
func TestDoubtAboutTheEndOfTheLogStaysUntilItsOwnerEndsIt(t *testing.T) {
	fs := cutLog(t)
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
			l, still := doubtful(t, image.Crash(keep, uint64(stop)))
			require.True(t, still, "stopped after %d operations, kept %g", stop, keep)
			require.NoError(t, l.Close())
		}
	}
	l, still := doubtful(t, fs)
	require.True(t, still)
	for i := range uint64(200) { // several segments
		w := oneEntry(3, 2+i)
		w.Entries[0].Data = make([]byte, 1000)
		store(t, l, w)
	}
	require.NoError(t, l.Close())
	l, still = doubtful(t, fs)
	require.True(t, still, "after a stop in order")
	store(t, l, oneEntry(3, 202))
	crashed, still := doubtful(t, fs.Crash(1, 0))
	require.True(t, still, "after a crash")
	require.NoError(t, crashed.Close())
	require.NoError(t, l.Close())
}

// TestVerifiedTailSurvivesRestart checks that the tail stays verified after a clean shutdown and after a crash.
func TestNobodyIsInDoubtAfterTheDoubtEnded(t *testing.T) {
	fs := cutLog(t)
	l, still := doubtful(t, fs)
	require.True(t, still)
	l.EndDoubt()
	require.NoError(t, l.Close())
	l, still = doubtful(t, fs)
	require.False(t, still)
	store(t, l, oneEntry(3, 2))
	crashed, still := doubtful(t, fs.Crash(0, 0))
	require.False(t, still, "nothing was cut")
	require.NoError(t, crashed.Close())
	require.NoError(t, l.Close())
}
