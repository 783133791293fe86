package wal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// manualLog is a log without goroutines, with a fake clock.
type manualLog struct {
	*Log
	fs    *crashfs.FS
	now   time.Time
	calls int // number of calls to Options.Manual
	fatal error
}

func openManual(t *testing.T, fs *crashfs.FS) (*manualLog, *Recovery) {
	m := &manualLog{fs: fs, now: time.Unix(1_000_000, 0)}
	l, rec, err := Open(Options{
		FS: fs, Dir: "/log", NodeID: "n", SegmentBytes: minSegmentBytes, RetainBytes: -1,
		Clock: func() time.Time { return m.now }, Manual: func(func() time.Duration) { m.calls++ }, Fatal: func(err error) { m.fatal = err },
	})
	require.NoError(t, err)
	m.Log = l
	return m, rec
}

func (m *manualLog) put(index uint64, data string) *bool {
	done := new(bool)
	m.Append(&Write{Partition: 1, Replica: 1, Entries: []Entry{{Term: 1, Index: index, Data: []byte(data)}}, Done: func() { *done = true }})
	return done
}

// fill writes the given number of segments. Each makes the previous ones obsolete.
func (m *manualLog) fill(t *testing.T, segments uint32) {
	for until := m.newest.Load() + segments; m.newest.Load() < until; {
		done := m.put(1, string(make([]byte, 2000))) // overwrites the previous entry
		m.work()
		require.True(t, *done)
	}
}

func TestManualLogWritesOnlyInWork(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	m.work()
	done := m.put(1, "one")
	m.put(2, "two")
	require.Equal(t, 3, m.calls, "called by Open, then once per append to an empty queue")
	require.False(t, *done)
	require.Equal(t, m.opts.SyncMarkerDelay, m.work())
	require.True(t, *done)

	syncs := m.fs.Count(crashfs.OpSync)
	m.work()
	require.Equal(t, syncs, m.fs.Count(crashfs.OpSync), "the sync marker is not due yet")
	m.now = m.now.Add(m.opts.SyncMarkerDelay)
	m.work()
	require.Equal(t, syncs+1, m.fs.Count(crashfs.OpSync))

	after, rec := openManual(t, m.fs.Crash(0, 1))
	require.EqualValues(t, 2, rec.Replicas[1].Last)
	require.NoError(t, after.Close())
	_, rec = openManual(t, after.fs.Crash(0, 1))
	require.True(t, rec.Clean)
}

func TestManualLogResumesWhenSpaceIsFreed(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	m.work()
	m.fs.SetSize(minSegmentBytes + minSegmentBytes/2)
	var results []*bool
	for i := range uint64(20) {
		results = append(results, m.put(i+1, string(make([]byte, 2000))))
	}
	require.Equal(t, fullRetry, m.work())
	require.True(t, m.Full())
	require.True(t, *results[0])
	require.False(t, *results[19])
	m.fs.SetSize(1 << 40)
	m.work()
	require.True(t, *results[19])
	require.NoError(t, m.fatal)
	require.NoError(t, m.Close())
}

func TestManualLogStopsAfterFailedSync(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	m.fs.StopAfter(1)
	m.work()
	require.ErrorIs(t, m.fatal, crashfs.ErrStopped)
	done := m.put(1, "too late")
	m.work()
	require.False(t, *done)
	require.ErrorIs(t, m.Close(), crashfs.ErrStopped)
}

// TestObsoleteSegmentsAreRecycled checks that no files are created or deleted in the steady state, because deletions
// stall concurrent syncs.
func TestObsoleteSegmentsAreRecycled(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	m.fill(t, 4)
	created, removed := m.fs.Count(crashfs.OpCreate), m.fs.Count(crashfs.OpRemove)
	m.fill(t, 10)
	require.NoError(t, m.Close())
	after, rec := openManual(t, m.fs)
	require.True(t, rec.Clean)
	require.EqualValues(t, 1, rec.Replicas[1].Last)
	m = after
	m.fill(t, 10)
	require.Equal(t, created, m.fs.Count(crashfs.OpCreate))
	require.Equal(t, removed, m.fs.Count(crashfs.OpRemove))

	_, rec = openManual(t, m.fs.Crash(0, 1))
	require.Empty(t, rec.Damage)
	require.EqualValues(t, 1, rec.Replicas[1].Last)
}

func TestSegmentWithReaderIsNotRecycled(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	m.work()
	held := m.segments.acquire(uint64(m.newest.Load()))
	before, after := make([]byte, 56), make([]byte, 56) // the size of the existing record
	_, err := held.file.ReadAt(before, recordsStart)
	require.NoError(t, err)
	m.fill(t, 5)
	require.Nil(t, m.segments.acquire(held.number), "only the reader still references the segment")
	_, err = held.file.ReadAt(after, recordsStart)
	require.NoError(t, err)
	require.Equal(t, before, after)
	held.release()
	require.NoError(t, m.Close())
}

// TestMissingSpareFileIsTolerated deletes the spare file, as an operator cleaning up might.
func TestMissingSpareFileIsTolerated(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	m.fill(t, 4)
	require.NoError(t, m.fs.Remove(m.fileManager.spare))
	m.fill(t, 4)
	require.NoError(t, m.fatal)
	require.NoError(t, m.Close())
}

// TestPowerLossLeavesNoFileWithTwoNames checks the renames of a recycled file. A segment with a second name would be
// overwritten as the next segment.
func TestPowerLossLeavesNoFileWithTwoNames(t *testing.T) {
	start := func() *manualLog {
		m, _ := openManual(t, crashfs.New())
		m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
		m.fill(t, 4)
		return m
	}
	reference := start()
	before := reference.fs.Changes()
	reference.fill(t, 1)
	for stop := range reference.fs.Changes() - before {
		m := start()
		m.fs.StopAfter(stop)
		for !m.fs.Stopped() {
			m.put(1, string(make([]byte, 2000)))
			m.work()
		}
		for seed := range uint64(30) {
			after, _ := openManual(t, m.fs.Crash(0.5, seed))
			after.Append(&Write{Partition: 2, Replica: 1, Create: []byte("{}"), Entries: []Entry{{Term: 1, Index: 1, Data: []byte("stays")}}})
			after.work()
			after.fill(t, 2)
			_, rec := openManual(t, after.fs.Crash(0, seed))
			require.Empty(t, rec.Damage, "crashed after %d changes, seed %d", stop, seed)
			require.Contains(t, rec.Replicas, uint32(2))
			require.EqualValues(t, 1, rec.Replicas[2].Last)
		}
	}
}
