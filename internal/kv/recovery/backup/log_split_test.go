package backup_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// A partition that splits after a backup is restored completely once the child's log is archived too.
func TestRestoreIncludesPartitionSplitAfterBackup(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	low, high := keysIn()
	restorableTo := func() cluster.Millis {
		_, backups := h.List()
		return backups[0].RestorableTo
	}
	h.ArchiveEntries(0, 1, 1)
	h.ArchiveEntries(1, 1, 1, set(low, "1"), set(high, "1"), command.Split(command.SplitRequest{Into: 2}), set(low, "2"))
	require.Equal(t, At(Second(3)), restorableTo(), "the child partition's writes are missing")
	h.ArchiveEntries(2, 2, 4, set(high, "2"), set(high, "3"))
	require.Equal(t, At(Second(9)), restorableTo())

	for target, want := range map[int][2]string{2: {"1", "1"}, 3: {"1", "1"}, 9: {"2", "3"}} {
		past, err := restore.At(t.Context(), h.Location, At(Second(target)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		s, err := past.Store(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, 2, s.Len())
		for i, key := range []string{low, high} {
			it, _ := s.Get([]byte(key))
			require.Equal(t, want[i], string(it.Value), "%s after %d seconds", key, target)
		}
	}
	cat, backups := h.List()
	require.NoError(t, cat.CompactLog(t.Context(), backups))
	require.Equal(t, At(Second(9)), restorableTo(), "also after compaction")
}

// keysIn returns a key for each half of the slots of the second of two partitions.
func keysIn() (low, high string) {
	lower, upper := ring.NewSlotMap(2, ring.History{}).Ranges[1].Halves()
	keyIn := func(slots ring.Range) string {
		for i := 0; ; i++ {
			if key := fmt.Sprint("key-", i); slots.Has(ring.Slot([]byte(key))) {
				return key
			}
		}
	}
	return keyIn(lower), keyIn(upper)
}

func set(key, value string) [][]byte { return [][]byte{[]byte("SET"), []byte(key), []byte(value)} }

func TestArchivesOfEarlierBuildsWithASplit(t *testing.T) {
	low, high := keysIn()
	golden.Read(t, "split-archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := NewCluster(t, OpenDirBucket(t, dir))
		h.BackUp("first")
		h.ArchiveEntries(0, 1, 1)
		h.ArchiveEntries(1, 1, 1, set(low, "1"), set(high, "1"), command.Split(command.SplitRequest{Into: 2}), set(low, "2"))
		h.ArchiveEntries(2, 2, 4, set(high, "2"))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		past, err := restore.At(t.Context(), OpenDirBucket(t, golden.Unpack(t, content)), At(Second(9)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		s, err := past.Store(t.Context(), 1)
		require.NoError(t, err)
		for _, key := range []string{low, high} {
			it, ok := s.Get([]byte(key))
			require.True(t, ok, key)
			require.Equal(t, "2", string(it.Value), key)
		}
	})
}
