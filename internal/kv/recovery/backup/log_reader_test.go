package backup_test

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// follower applies what a LogReader returns to the partitions of a backup.
type follower struct {
	*backup.LogReader
	t       *testing.T
	replays [2]*Partition
}

func follow(c *Cluster, m *backup.Manifest) *follower {
	f := &follower{LogReader: backup.NewLogReader(c.Location, m), t: c.T}
	for i := range f.replays {
		s := store.New(0)
		require.NoError(c.T, restore.LoadPartition(c.T.Context(), c.Location, m, i, s, IgnoreProgress))
		f.replays[i] = PartitionOf(s, i, 2)
	}
	return f
}

// step reads once and applies the available entries.
func (f *follower) step() (atEnd bool, err error) {
	f.ForgetListing() // the test's objects are not from the last minutes
	if atEnd, err = f.Read(f.t.Context()); err != nil {
		return false, err
	}
	for i, r := range f.replays {
		for partition := uint32(i); ; f.Consume(partition) {
			next, ok, err := f.Peek(partition)
			require.NoError(f.t, err)
			if !ok {
				break
			}
			require.NoError(f.t, r.ApplyDecoded(next))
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

func (f *follower) requireEqual(c *Cluster) {
	f.t.Helper()
	require.NoError(f.t, f.catchUp())
	require.NoError(f.t, f.CheckGaps(true))
	for i, r := range f.replays {
		require.Equal(f.t, c.Live[i].Store.Hash(), r.Store.Hash(), "partition %d", i)
	}
}

func TestLogReaderJoinsLateAndOverlappingParts(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.WriteAndArchive(5)
	f := follow(h, h.BackUp("first"))
	h.WriteAndArchive(5)
	f.requireEqual(h)

	h.Write(10)
	h.Archive("n2", 1, 3, 0)
	h.Term++
	h.Archive("n1", 0, 16, 0)
	require.NoError(t, f.catchUp())
	require.ErrorContains(t, f.CheckGaps(true), "partition 0 has a gap after")

	h.Term--
	h.Now = h.Now.Add(-time.Minute) // a former leader with a slow clock
	h.Archive("n3", 0, 8, 17)
	f.requireEqual(h)
}

func TestLogReaderReportsOverdueGap(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	f := follow(h, h.BackUp("first"))
	h.Write(5)
	h.WriteAndArchive(5)
	require.NoError(t, f.catchUp())
	h.Now = h.Now.Add(11 * time.Minute)
	h.WriteAndArchive(5)
	require.ErrorContains(t, f.catchUp(), "has a gap after")
}

func TestLogReaderContinuesAfterObjectFromTheFuture(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.Now = time.Now().Truncate(time.Second).Add(-time.Minute)
	f := follow(h, h.BackUp("first"))
	h.WriteAndArchive(5)
	h.Now = h.Now.Add(3 * time.Hour)
	h.Archive("n3", 0, 1, 2)
	h.Now = h.Now.Add(-3 * time.Hour)
	f.requireEqual(h)
	h.WriteAndArchive(5)
	f.requireEqual(h)
}

func TestLogReaderFindsNewObjectsAtOnceWhateverItsClock(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
		h.Now = time.Now().Add(skew)
		f := follow(h, h.BackUp("first"))
		h.WriteAndArchive(5)
		f.requireEqual(h)
		for range 8 { // past the end of a minute
			h.WriteAndArchive(10)
			_, err := f.Read(t.Context())
			require.NoError(t, err)
			require.Equal(t, uint64(len(h.Batches[0])), f.End(0).Index, "the writer's clock is off by %s", skew)
		}
	}
}

func TestLogReaderContinuesInMergedObjects(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	m := h.BackUp("first")
	for range backup.ReadObjects {
		h.WriteAndArchive(2)
	}
	h.Now = h.Now.Add(time.Hour)
	h.WriteAndArchive(2)
	f := follow(h, m)
	atEnd, err := f.step()
	require.NoError(t, err)
	require.False(t, atEnd)

	require.NoError(t, backup.Compact(t.Context(), h.Location, ClusterA, m.Taken, time.Now()))
	objects, err := backup.ListHour(t.Context(), h.Location, ClusterA, backup.HourOf(m.Taken))
	require.NoError(t, err)
	require.Len(t, objects, 1)
	f.requireEqual(h)
}

func TestLogReaderDoesNotHideLostEntries(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	m := h.BackUp("first")
	h.WriteAndArchive(20)
	early := follow(h, m)
	early.requireEqual(h)

	h.Term++ // a new leader archives the same entries again
	h.Write(2)
	h.Archive("n3", 0, 10, 0)
	h.Archive("n2", 1, 21, 0)
	early.requireEqual(h)

	kept, survivor := h.Batches[0][:15:15], NewPartition(0)
	for _, entry := range kept {
		require.NoError(t, survivor.Apply(entry))
	}
	h.Live[0] = survivor
	h.Batches[0] = kept
	h.Term++
	h.Write(10)
	h.Archive("n1", 0, 16, 0)
	h.Archive("n2", 1, 23, 0)
	require.ErrorContains(t, early.catchUp(), "partition 0 has lost writes")
	follow(h, m).requireEqual(h)
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestLogReaderDoesNotExpandTheLogInMemory(t *testing.T) {
	const entries, entryBytes = 128, 1 << 20
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.WriteAndArchive(5)
	m := h.BackUp("first")
	payload := batch.AppendHeader(nil, 1, 0, h.Now.UnixMilli())
	payload = batch.AppendCommand(payload, [][]byte{[]byte("SET"), []byte("k"), bytes.Repeat([]byte("v"), entryBytes)})
	for range entries {
		h.Batches[0] = append(h.Batches[0], payload)
	}
	h.Archive("n3", 0, m.Partitions[0].Index+1, 0) // one part, as in a merged object

	r := backup.NewLogReader(h.Location, m)
	before := liveHeap()
	seen := 0
	_, err := r.Read(t.Context())
	require.NoError(t, err)
	require.NoError(t, r.Drain(func(_ uint32, _ uint64, got []byte) error {
		if seen++; seen == entries/2 {
			require.Less(t, liveHeap()-before, int64(16*entryBytes))
		}
		require.True(t, bytes.Equal(payload, got))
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
	h, fs := NewCluster(t, OpenDirBucket(t, t.TempDir())), &countingFS{}
	h.WriteAndArchive(5)
	f := follow(h, h.BackUp("first"))
	f.UseSpool(spool.In(fs, t.TempDir()).New(2))
	h.Write(5)
	for range 5 {
		h.WriteAndArchive(5)
	}
	require.NoError(t, f.catchUp())
	require.Error(t, f.CheckGaps(true))
	require.Equal(t, 1, fs.open)

	h.Now = h.Now.Add(time.Second)
	h.Archive("n1", 0, 3, 17)
	h.Term++
	h.Archive("n2", 1, 1, 0)
	f.requireEqual(h)
	require.Zero(t, fs.open, "every part has been released")
}
