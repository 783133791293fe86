package backup

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// A partition that splits after a backup is restored completely once the child's log is archived too.
func TestRestoreIncludesPartitionSplitAfterBackup(t *testing.T) {
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.backUp("first")
	low, high := keysIn()
	restorableTo := func() cluster.Millis {
		_, backups := h.list()
		return backups[0].RestorableTo
	}
	h.archiveEntries(0, 1, 1)
	h.archiveEntries(1, 1, 1, set(low, "1"), set(high, "1"), command.Split(command.SplitRequest{Into: 2}), set(low, "2"))
	require.Equal(t, at(second(3)), restorableTo(), "the child partition's writes are missing")
	h.archiveEntries(2, 2, 4, set(high, "2"), set(high, "3"))
	require.Equal(t, at(second(9)), restorableTo())

	for target, want := range map[int][2]string{2: {"1", "1"}, 3: {"1", "1"}, 9: {"2", "3"}} {
		past, err := At(t.Context(), h.location, at(second(target)), t.TempDir(), clusterA)
		require.NoError(t, err)
		s, err := past.Store(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, 2, s.Len())
		for i, key := range []string{low, high} {
			it, _ := s.Get([]byte(key))
			require.Equal(t, want[i], string(it.Value), "%s after %d seconds", key, target)
		}
	}
	cat, backups := h.list()
	require.NoError(t, cat.CompactLog(t.Context(), backups))
	require.Equal(t, at(second(9)), restorableTo(), "also after compaction")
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

func second(n int) time.Time { return day.Add(time.Duration(n) * time.Second) }

// archiveEntries archives the given entries of a partition, with timestamps one second apart.
func (c *testCluster) archiveEntries(partition uint32, first uint64, start int, entries ...[][]byte) {
	s, err := NewLogBuilder()
	require.NoError(c.t, err)
	s.Begin(partition, first)
	for i, args := range entries {
		batch := command.AppendCommand(command.AppendBatchHeader(nil, 1, uint64(i), second(start+i).UnixMilli()), args)
		command.SetFormat(batch, formats.Latest)
		require.NoError(c.t, s.Add(first+uint64(i), batch))
	}
	require.NoError(c.t, s.End(first+uint64(len(entries))-1, 1, at(second(9))))
	_, err = s.Put(c.t.Context(), c.location, clusterA, fmt.Sprint("n", partition), LogOrigin{}, second(9))
	require.NoError(c.t, err)
}

func TestArchivesOfEarlierBuildsWithASplit(t *testing.T) {
	low, high := keysIn()
	golden.Read(t, "split-archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := newTestCluster(t, openDirBucket(t, dir))
		h.backUp("first")
		h.archiveEntries(0, 1, 1)
		h.archiveEntries(1, 1, 1, set(low, "1"), set(high, "1"), command.Split(command.SplitRequest{Into: 2}), set(low, "2"))
		h.archiveEntries(2, 2, 4, set(high, "2"))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		past, err := At(t.Context(), openDirBucket(t, golden.Unpack(t, content)), at(second(9)), t.TempDir(), clusterA)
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
