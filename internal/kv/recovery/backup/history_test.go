package backup

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// saveRollback saves two histories that have different entries at the same indexes and terms.
func saveRollback(t *testing.T, b bucket.Bucket) (before, after *testCluster) {
	before, after = newTestCluster(t, b), newTestCluster(t, b)
	after.now, after.rollback, after.random = second(60), at(second(50)), rand.New(rand.NewPCG(3, 4))
	require.NoError(t, RecordRollback(t.Context(), b, clusterA, after.rollback))
	for name, c := range map[string]*testCluster{"before": before, "after": after} {
		c.write(5)
		c.backUp(name)
		c.write(20)
		c.archive("n1", 0, 1, 0)
		c.archive("n2", 1, 1, 0)
	}
	return before, after
}

func TestHistoriesOfEarlierBuildsStayApart(t *testing.T) {
	golden.Read(t, "rollback", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := openDirBucket(t, dir)
		saveRollback(t, b)
		require.NoError(t, compactor{b, clusterA}.compact(t.Context(), at(day), time.Now()))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		before, after := saveRollback(t, newMemBucket())
		require.NoError(t, compactor{before.location, clusterA}.compact(t.Context(), at(day), time.Now()))
		for _, b := range []bucket.Bucket{before.location, openDirBucket(t, golden.Unpack(t, content))} {
			before.location, after.location = b, b
			before.requireRestoresAt(at(before.now))
			after.requireRestoresAt(at(after.now))
			_, backups := after.list()
			require.Equal(t, at(before.now), backups[1].RestorableTo)
			require.Empty(t, backups[0].LogDamage+backups[1].LogDamage)
			end, err := LoadHistoryEnd(t.Context(), b, &cluster.Map{ClusterID: clusterA, Partitions: 2})
			require.NoError(t, err)
			require.Equal(t, after.rollback, end.Rollback)
			require.Greater(t, end.Entries[0][0].Newest, after.rollback)
		}
	})
}

func TestRollbackWithoutANewBackupStopsADefaultRestore(t *testing.T) {
	b := newMemBucket()
	before, _ := saveRollback(t, b)
	require.NoError(t, Delete(t.Context(), b, clusterA, "after"))
	require.NoError(t, Verify(t.Context(), b, load(t, b, "before"), func(uint64) {}))
	cat, backups := before.list()
	require.Contains(t, backups[0].LogDamage, "rolled back")
	require.True(t, cat.NeedsBase(backups))
	_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "--restore-time "+formatTime(at(before.now)))
}

func TestLostRecordOfARollbackIsDamage(t *testing.T) {
	b := newMemBucket()
	saveRollback(t, b)
	require.NoError(t, b.Delete(t.Context(), rollbackDir(clusterA)+second(50).UTC().Format(rollbackLayout)))
	_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "--restore-backup "+clusterA+"/after (")
}

func TestLogReaderStopsAtARollback(t *testing.T) {
	b := newMemBucket()
	before, _ := saveRollback(t, b)
	r := NewLogReader(b, load(t, b, "before"))
	atEnd, err := r.Read(t.Context())
	require.NoError(t, err)
	require.False(t, atEnd)
	require.EqualValues(t, len(before.batches[0]), r.End(0).Index)
	_, err = r.Read(t.Context())
	require.ErrorContains(t, err, "rolled back")
}
