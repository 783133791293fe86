package backup_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// saveRollback saves two histories that have different entries at the same indexes and terms.
func saveRollback(t *testing.T, b bucket.Bucket) (before, after *Cluster) {
	before, after = NewCluster(t, b), NewCluster(t, b)
	after.Now = Second(60)
	after.Rollback = At(Second(50))
	after.Random = rand.New(rand.NewPCG(3, 4))
	require.NoError(t, backup.RecordRollback(t.Context(), b, ClusterA, after.Rollback))
	for name, c := range map[string]*Cluster{"before": before, "after": after} {
		c.Write(5)
		c.BackUp(name)
		c.Write(20)
		c.Archive("n1", 0, 1, 0)
		c.Archive("n2", 1, 1, 0)
	}
	return before, after
}

func TestHistoriesOfEarlierBuildsStayApart(t *testing.T) {
	golden.Read(t, "rollback", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := OpenDirBucket(t, dir)
		saveRollback(t, b)
		require.NoError(t, backup.Compact(t.Context(), b, ClusterA, At(Day), time.Now()))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		before, after := saveRollback(t, NewMemBucket())
		require.NoError(t, backup.Compact(t.Context(), before.Location, ClusterA, At(Day), time.Now()))
		for _, b := range []bucket.Bucket{before.Location, OpenDirBucket(t, golden.Unpack(t, content))} {
			before.Location, after.Location = b, b
			before.RequireRestoresAt(At(before.Now))
			after.RequireRestoresAt(At(after.Now))
			_, backups := after.List()
			require.Equal(t, At(before.Now), backups[1].RestorableTo)
			require.Empty(t, backups[0].LogDamage+backups[1].LogDamage)
			end, err := backup.LoadHistoryEnd(t.Context(), b, &cluster.Map{ClusterID: ClusterA, Partitions: 2})
			require.NoError(t, err)
			require.Equal(t, after.Rollback, end.Rollback)
			require.Greater(t, end.Entries[0][0].Newest, after.Rollback)
		}
	})
}

func TestRollbackWithoutANewBackupStopsADefaultRestore(t *testing.T) {
	b := NewMemBucket()
	before, _ := saveRollback(t, b)
	require.NoError(t, backup.Delete(t.Context(), b, ClusterA, "after"))
	require.NoError(t, restore.Verify(t.Context(), b, load(t, b, "before"), func(uint64) {}))
	cat, backups := before.List()
	require.Contains(t, backups[0].LogDamage, "rolled back")
	require.True(t, cat.NeedsBase(backups))
	_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "--restore-time "+backup.FormatTime(At(before.Now)))
}

func TestLostRecordOfARollbackIsDamage(t *testing.T) {
	b := NewMemBucket()
	saveRollback(t, b)
	require.NoError(t, b.Delete(t.Context(), backup.RollbackDir(ClusterA)+Second(50).UTC().Format(backup.RollbackLayout)))
	_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
	require.ErrorContains(t, err, "--restore-backup "+ClusterA+"/after (")
}

func TestLogReaderStopsAtARollback(t *testing.T) {
	b := NewMemBucket()
	before, _ := saveRollback(t, b)
	r := backup.NewLogReader(b, load(t, b, "before"))
	atEnd, err := r.Read(t.Context())
	require.NoError(t, err)
	require.False(t, atEnd)
	require.EqualValues(t, len(before.Batches[0]), r.End(0).Index)
	_, err = r.Read(t.Context())
	require.ErrorContains(t, err, "rolled back")
}
