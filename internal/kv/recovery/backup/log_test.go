package backup_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestRestoreToEveryPointInTime(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.Write(20)
	first := h.BackUp("first")
	h.Write(30)
	h.Archive("n1", 0, 1, 0) // overlaps the backup
	h.Archive("n2", 1, first.Partitions[1].Index+1, 40)
	h.Write(10)
	from := uint64(len(h.Batches[0]) - 9)
	h.Archive("n1", 0, from, 0)
	h.Archive("n3", 1, 35, 0) // a new leader that archives some entries again
	end := At(h.Now)

	_, backups := h.List()
	require.Equal(t, end, backups[0].RestorableTo)
	for target := first.Taken; target <= end; target += 4500 {
		h.RequireRestoresAt(target)
	}
	found, _, err := backup.Find(t.Context(), h.Location, cluster.RestoreRequest{})
	require.NoError(t, err)
	require.Equal(t, end, found.Restore.Until, "the default is the latest recovery point")
	_, err = restore.At(t.Context(), h.Location, end+1, t.TempDir(), ClusterA)
	require.Equal(t, cluster.BackupNotCovered, reasonOf(t, err))
	require.ErrorContains(t, err, "after the end of the archived log: choose a time from ")
	require.ErrorContains(t, err, "to "+backup.FormatTime(end))

	pointInTime, err := restore.At(t.Context(), h.Location, end, t.TempDir(), ClusterA)
	require.NoError(t, err)
	r, err := pointInTime.Open(t.Context(), 1)
	require.NoError(t, err)
	s := store.New(0)
	require.NoError(t, s.Restore(r))
	require.Equal(t, h.HashAt(1, end), s.Hash(), "streamed, without Fetch")
}

func TestRestoreDoesNotCrossLogGap(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	h.Write(20)
	h.Archive("n1", 0, 1, 10)
	h.Archive("n1", 1, 1, 0)
	tenth := At(Day.Add(10 * time.Second))
	cat, backups := h.List()
	require.False(t, cat.NeedsBase(backups))
	require.Less(t, backups[0].RestorableTo, tenth)

	h.Now = h.Now.Add(time.Second)
	h.Archive("n1", 0, 12, 0)
	cat, backups = h.List()
	require.True(t, cat.NeedsBase(backups), "the 11th entry can no longer be archived")
	require.Less(t, backups[0].RestorableTo, tenth)
	h.RequireRestoresAt(backups[0].RestorableTo)

	h.BackUp("second")
	h.Write(1)
	h.Archive("n1", 0, uint64(len(h.Batches[0])), 0)
	h.Archive("n2", 1, uint64(len(h.Batches[1])), 0)
	cat, backups = h.List()
	require.False(t, cat.NeedsBase(backups))
	require.Equal(t, At(h.Now), backups[0].RestorableTo)
	h.RequireRestoresAt(At(h.Now))
}

func TestRestoreUpToLogGap(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	h.Write(5)
	h.Archive("n1", 0, 1, 0)
	before, archived := At(h.Now), uint64(len(h.Batches[0]))
	h.Write(5)
	h.Archive("n1", 0, archived+2, 0)
	h.Archive("n2", 1, 1, 0)
	_, backups := h.List()
	require.Equal(t, before, backups[0].RestorableTo)
	h.RequireRestoresAt(before)
}

func TestOldLogIsMergedThenDeleted(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	first := h.BackUp("first")
	for range 30 {
		from := [2]int{len(h.Batches[0]), len(h.Batches[1])}
		h.Write(5)
		h.Archive("n1", 0, uint64(from[0]+1), 0)
		h.Archive("n2", 1, uint64(from[1]+1), 0)
	}
	count := func() (n int) {
		require.NoError(t, h.Location.List(t.Context(), backup.LogDir(ClusterA), func(bucket.Object) error { n++; return nil }))
		return n
	}
	require.Equal(t, 60, count())
	cat, before := h.List()
	require.NoError(t, cat.CompactLog(t.Context(), before))
	require.Equal(t, 1, count())
	after, err := cat.List(t.Context())
	require.NoError(t, err)
	require.Equal(t, before, after)
	for target := first.Taken; target <= At(h.Now); target += 17_000 {
		h.RequireRestoresAt(target)
	}

	h.Now = h.Now.Add(3 * time.Hour)
	h.BackUp("second")
	require.NoError(t, backup.Delete(t.Context(), h.Location, ClusterA, "first"))
	cat, backups := h.List()
	require.NoError(t, cat.CompactLog(t.Context(), backups))
	require.Zero(t, count())
}

// A cluster that does not sync every write can lose the tail of its log in a power failure, and then write different
// entries at the same indexes.
func TestHigherTermSupersedesLostEntries(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	h.Write(20)
	h.Archive("n3", 1, 1, 0)
	kept, state := h.Batches[0][:15:15], NewPartition(0)
	h.Archive("n1", 0, 1, 18)
	h.Archive("n2", 0, 19, 0)

	for _, batch := range kept {
		require.NoError(t, state.Apply(batch))
	}
	h.Live[0] = state
	h.Batches[0] = kept
	h.Term = 3
	h.Write(2)
	h.Archive("n1", 0, 10, 0)
	h.Write(10)
	h.Archive("n1", 0, 18, 0)
	h.Archive("n2", 1, 21, 0)
	h.RequireRestoresAt(At(h.Now))
}

func TestDamagedLogObjectIsAGap(t *testing.T) {
	for name, change := range map[string]func(c []byte) []byte{
		"index":   func(c []byte) []byte { c[backup.LogHeader+3] ^= 1; return c },
		"no log":  func([]byte) []byte { return []byte("something else") },
		"entries": func(c []byte) []byte { c[len(c)-5] ^= 1; return c },
		"short":   func(c []byte) []byte { return c[:len(c)-1] },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			h := NewCluster(t, OpenDirBucket(t, dir))
			h.BackUp("first")
			h.Write(20)
			h.Archive("n1", 0, 1, 0)
			h.Archive("n2", 1, 1, 0)
			_, backups := h.List()
			file := filepath.Join(dir, backup.LogName(ClusterA, "n1", h.Now))
			content, err := os.ReadFile(file)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(file, change(content), 0o600))
			cat := backup.NewCatalog(h.Location, ClusterA)
			_, err = cat.List(t.Context())
			require.NoError(t, err)
			require.NoError(t, cat.CompactLog(t.Context(), backups), "compaction leaves it unchanged")
			pointInTime := restore.OpenPointInTime(h.Location, load(t, h.Location, "first"), backups[0].RestorableTo, t.TempDir())
			_, err = pointInTime.Store(t.Context(), 0)
			require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
			_, err = pointInTime.Store(t.Context(), 1)
			require.NoError(t, err)
		})
	}
}

func load(t *testing.T, b bucket.Bucket, name string) *backup.Manifest {
	m, err := backup.Load(t.Context(), b, ClusterA, name)
	require.NoError(t, err)
	return m
}

func TestLastArchivedGivesResumePoint(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.Write(100)
	h.Archive("n1", 0, 1, 40)
	h.Now = h.Now.Add(10 * time.Second)
	h.Archive("n1", 0, 41, 60)
	h.Archive("n2", 0, 30, 50)
	archived, err := backup.LastArchived(t.Context(), h.Location, ClusterA, 0, h.Now.Add(90*time.Second))
	require.NoError(t, err)
	require.Len(t, archived, 1)
	require.EqualValues(t, 60, archived[0].Last)
	archived, err = backup.LastArchived(t.Context(), h.Location, ClusterA, 0, h.Now.Add(time.Hour))
	require.NoError(t, err)
	require.Empty(t, archived)
}

// documentWrites creates a small and a large JSON document, and edits them.
var documentWrites = []string{
	`JSON.SET small $ {"n":1.50,"l":[]} NX`, "JSON.SET large $ [" + strings.Repeat(`{"n":1,"s":"text"},`, 1500) + "0] NX",
	"JSON.ARRAPPEND small $.l 1", "JSON.NUMINCRBY large $[::9].n 7", "JSON.DEL large $[100:120]",
}

// filterWrites creates and expands Bloom filters.
var filterWrites = []string{"BF.INSERT filter CAPACITY 2 EXPANSION 3000 ITEMS a b c d e", "BF.MADD filter a f g", "BF.ADD default a"}

func TestArchivesOfEarlierBuilds(t *testing.T) {
	const expected = "expected.json" // the hash of each partition at the end
	golden.Read(t, "archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := NewCluster(t, OpenDirBucket(t, dir))
		h.Write(5)
		h.Writes = documentWrites[:2] // since generation 28
		h.ChangeIndexes(0, goldenHashIndex)
		h.ChangeIndexes(2, "flushed SCHEMA f TAG")
		h.Write(5)
		h.Writes = filterWrites[:1] // since generation 29
		h.Write(3)
		h.BackUp("first")
		h.Writes = filterWrites
		h.Write(6)
		h.Writes = documentWrites
		h.ChangeIndexes(1, goldenDocumentIndex)
		h.ChangeIndexes(2, "")
		h.Write(15)
		h.Writes = nil
		h.Write(6)
		h.Archive("n1", 0, 5, 0)
		h.Archive("n2", 1, 11, 0)
		hashes, err := json.Marshal([]uint64{h.HashAt(0, At(h.Now)), h.HashAt(1, At(h.Now))})
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, expected), hashes, 0o600))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		dir := golden.Unpack(t, content)
		content, err := os.ReadFile(filepath.Join(dir, expected))
		require.NoError(t, err)
		var hashes []uint64
		require.NoError(t, json.Unmarshal(content, &hashes))
		pointInTime, err := restore.At(t.Context(), OpenDirBucket(t, dir), At(Day.Add(40*time.Second)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		for i, hash := range hashes {
			s, err := pointInTime.Store(t.Context(), i)
			require.NoError(t, err)
			require.Equal(t, hash, s.Hash())
			requireGoldenIndexes(t, s)
		}
	})
}
