package manager

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestVerificationOfADamagedLogStartsABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(Second(60)))
		b := NewMemBucket()
		newest := SaveCounters(t, b, true)
		m := &cluster.Map{ClusterID: ClusterA, Partitions: 2}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 2}
		mgr := newTestManager(b, m)
		defer mgr.deactivate()
		active := mgr.syncActive()
		check := func(name string) *cluster.BackupsStatus {
			_, err := mgr.VerifyBackup(t.Context(), cluster.NamedBackup{ClusterID: ClusterA, Name: name})
			require.NoError(t, err)
			active.tasks.Wait()
			return active.status()
		}
		object := backup.LogName(ClusterA, "n1", Second(newest))
		content := b.Objects[object]
		b.Objects[object] = Damages["flipped late"](content)
		require.Nil(t, check("one").Problem, "only the log up to the next backup is read")

		s := check(backup.Latest)
		require.Equal(t, cluster.BackupDamaged, s.Problem.Reason)
		require.Contains(t, s.Problem.Message, object)
		require.Equal(t, At(Second(newest-2)), s.ArchivedTo)
		require.Equal(t, s.ArchivedTo, s.Backups[1].RestorableTo)
		require.True(t, active.needsBase, "although the newest backup is recent")

		b.Objects[object] = content
		require.Nil(t, check(backup.Latest).Problem, "it has been repaired")
		require.False(t, active.needsBase)
	})
}

func TestTurningTheLogOnStartsABackupAndLeavesNoDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(Second(60)))
		c := &Counters{Cluster: NewCluster(t, NewMemBucket())}
		c.Count(1)
		c.BackUp("without-log")
		m := &cluster.Map{ClusterID: ClusterA, Partitions: 2}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 2}
		mgr := newTestManager(c.Location, m)
		defer mgr.deactivate()
		active := mgr.syncActive()
		require.NoError(t, active.refresh(t.Context()))
		require.True(t, active.needsBase, "although the newest backup is recent")

		c.Count(2)
		c.Archived = len(c.Batches[0]) // the nodes have discarded these entries
		c.Count(2)
		c.Complete("with-log")
		c.ArchiveAll()
		require.NoError(t, active.refresh(t.Context()))
		require.False(t, active.needsBase)
		require.Empty(t, active.status().Backups[1].LogDamage)
	})
}
