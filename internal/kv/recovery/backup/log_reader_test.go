package backup

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// follower applies what a LogReader returns to the partitions of a backup.
type follower struct {
	*LogReader
	t       *testing.T
	replays [2]*replay
}

func (c *testCluster) follow(m *Manifest) *follower {
	f := &follower{LogReader: NewLogReader(c.location, m), t: c.t}
	for i := range f.replays {
		s := store.New(0)
		require.NoError(c.t, LoadPartition(c.t.Context(), c.location, m, i, s, ignoreProgress))
		f.replays[i] = newReplay(s, uint32(i), 2, "", 1<<62)
	}
	return f
}

// step reads once and applies the available entries.
func (f *follower) step() (atEnd bool, err error) {
	f.listing.listedAt = time.Time{} // the test's objects are not from the last minutes
	if atEnd, err = f.Read(f.t.Context()); err != nil {
		return false, err
	}
	for i, r := range f.replays {
		for partition := uint32(i); ; f.Consume(partition) {
			_, ok, err := f.Peek(partition)
			require.NoError(f.t, err)
			if !ok {
				break
			}
			r.batch = f.queue(partition).head[0].batch
			require.NoError(f.t, r.apply())
		}
	}
	return atEnd, f.CheckGaps(false)
}

func (f *follower) catchUp() error {
	for {
		if atEnd, err := f.step(); atEnd || err != nil {
			return err
		}
	}
}

func (f *follower) requireEqual(c *testCluster) {
	f.t.Helper()
	require.NoError(f.t, f.catchUp())
	require.NoError(f.t, f.CheckGaps(true))
	for i, r := range f.replays {
		require.Equal(f.t, c.live[i].store.Hash(), r.store.Hash(), "partition %d", i)
	}
}

// writeAndArchive writes for some seconds, and archives the new entries of both partitions.
func (c *testCluster) writeAndArchive(seconds int) {
	first := uint64(len(c.batches[0]) + 1)
	c.write(seconds)
	c.archive("n1", 0, first, 0)
	c.archive("n2", 1, first, 0)
}

func TestLogReaderJoinsLateAndOverlappingParts(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.writeAndArchive(5)
	f := h.follow(h.backUp("first"))
	h.writeAndArchive(5)
	f.requireEqual(h)

	h.write(10)
	h.archive("n2", 1, 3, 0)
	h.term++
	h.archive("n1", 0, 16, 0)
	require.NoError(t, f.catchUp())
	require.ErrorContains(t, f.CheckGaps(true), "partition 0 has a gap after")

	h.term--
	h.now = h.now.Add(-time.Minute) // a former leader with a slow clock
	h.archive("n3", 0, 8, 17)
	f.requireEqual(h)
}

func TestLogReaderReportsOverdueGap(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	f := h.follow(h.backUp("first"))
	h.write(5)
	h.writeAndArchive(5)
	require.NoError(t, f.catchUp())
	h.now = h.now.Add(11 * time.Minute)
	h.writeAndArchive(5)
	require.ErrorContains(t, f.catchUp(), "has a gap after")
}

func TestLogReaderContinuesAfterObjectFromTheFuture(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.now = time.Now().Truncate(time.Second).Add(-time.Minute)
	f := h.follow(h.backUp("first"))
	h.writeAndArchive(5)
	h.now = h.now.Add(3 * time.Hour)
	h.archive("n3", 0, 1, 2)
	h.now = h.now.Add(-3 * time.Hour)
	f.requireEqual(h)
	h.writeAndArchive(5)
	f.requireEqual(h)
}

func TestLogReaderFindsNewObjectsAtOnceWhateverItsClock(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		h := newTestCluster(t, openDirBucket(t, t.TempDir()))
		h.now = time.Now().Add(skew)
		f := h.follow(h.backUp("first"))
		h.writeAndArchive(5)
		f.requireEqual(h)
		for range 8 { // past the end of a minute
			h.writeAndArchive(10)
			_, err := f.Read(t.Context())
			require.NoError(t, err)
			require.Equal(t, uint64(len(h.batches[0])), f.End(0).Index, "the writer's clock is off by %s", skew)
		}
	}
}

func TestLogReaderContinuesInMergedObjects(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	m := h.backUp("first")
	for range readObjects {
		h.writeAndArchive(2)
	}
	h.now = h.now.Add(time.Hour)
	h.writeAndArchive(2)
	f := h.follow(m)
	atEnd, err := f.step()
	require.NoError(t, err)
	require.False(t, atEnd)

	require.NoError(t, compactor{h.location, clusterA}.compact(t.Context(), m.Taken, time.Now()))
	objects, err := listHour(t.Context(), h.location, clusterA, hourOf(m.Taken))
	require.NoError(t, err)
	require.Len(t, objects, 1)
	f.requireEqual(h)
}

func TestLogReaderDoesNotHideLostEntries(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	m := h.backUp("first")
	h.writeAndArchive(20)
	early := h.follow(m)
	early.requireEqual(h)

	h.term++ // a new leader archives the same entries again
	h.write(2)
	h.archive("n3", 0, 10, 0)
	h.archive("n2", 1, 21, 0)
	early.requireEqual(h)

	kept, survivor := h.batches[0][:15:15], newReplay(store.New(0), 0, 2, "", 1<<62)
	for _, survivor.batch = range kept {
		if survivor.batch != nil {
			require.NoError(t, survivor.apply())
		}
	}
	h.live[0], h.batches[0], h.term = survivor, kept, h.term+1
	h.write(10)
	h.archive("n1", 0, 16, 0)
	h.archive("n2", 1, 23, 0)
	require.ErrorContains(t, early.catchUp(), "partition 0 has lost writes")
	h.follow(m).requireEqual(h)
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestLogReaderDoesNotExpandTheLogInMemory(t *testing.T) {
	const entries, entryBytes = 128, 1 << 20
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.writeAndArchive(5)
	m := h.backUp("first")
	batch := command.AppendBatchHeader(nil, 1, 0, h.now.UnixMilli())
	batch = command.AppendCommand(batch, [][]byte{[]byte("SET"), []byte("k"), bytes.Repeat([]byte("v"), entryBytes)})
	for range entries {
		h.batches[0] = append(h.batches[0], batch)
	}
	h.archive("n3", 0, m.Partitions[0].Index+1, 0) // one part, as in a merged object

	r, before, seen := NewLogReader(h.location, m), liveHeap(), 0
	_, err := r.Read(t.Context())
	require.NoError(t, err)
	require.NoError(t, r.Drain(func(_ uint32, _ uint64, got []byte) error {
		if seen++; seen == entries/2 {
			require.Less(t, liveHeap()-before, int64(16*entryBytes))
		}
		require.True(t, bytes.Equal(batch, got))
		return nil
	}))
	require.Equal(t, entries, seen)
}

// countingFS counts the files that it has created and that are still open.
type countingFS struct {
	vfs.OS
	open int
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (fs *countingFS) Create(name string) (vfs.File, error) {
	f, err := fs.OS.Create(name)
	fs.open++
	return countedFile{f, fs}, err
}

func (f countedFile) Close() error {
	f.fs.open--
	return f.File.Close()
}

func TestLogReaderKeepsPartsBeyondAGapOnTheVolume(t *testing.T) {
	h, fs := newTestCluster(t, openDirBucket(t, t.TempDir())), &countingFS{}
	h.writeAndArchive(5)
	f := h.follow(h.backUp("first"))
	f.UseSpool(spool.In(fs, t.TempDir()).New(2))
	h.write(5)
	for range 5 {
		h.writeAndArchive(5)
	}
	require.NoError(t, f.catchUp())
	require.Error(t, f.CheckGaps(true))
	require.Equal(t, 1, fs.open)

	h.now = h.now.Add(time.Second)
	h.archive("n1", 0, 3, 17)
	h.term++
	h.archive("n2", 1, 1, 0)
	f.requireEqual(h)
	require.Zero(t, fs.open, "every part has been released")
}
