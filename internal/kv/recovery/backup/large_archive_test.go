package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
)

// The archive has no summary, as if an earlier release had written it.
func TestFindingABackupInAMonthOfArchiveTakesFewRequests(t *testing.T) {
	for name, every := range map[string][2]time.Duration{
		"busy, hourly backups": {10 * time.Second, time.Hour},
		"busy, daily backups":  {10 * time.Second, 24 * time.Hour},
		"busy, one backup":     {10 * time.Second, 1000 * time.Hour},
		"merged, one backup":   {time.Hour, 1000 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := NewLargeBucket(t, 30, every[0], every[1])
				require.Equal(t, At(b.Ended), b.FindQuickly(t, cluster.RestoreRequest{}).Restore.Until)

				past := b.Start.Add(200*time.Hour + 30*time.Minute)
				found := b.FindQuickly(t, cluster.RestoreRequest{At: At(past)})
				require.Equal(t, At(past), found.Restore.Until)
				require.Equal(t, At(b.Start.Add(past.Sub(b.Start).Truncate(every[1]))), found.Backup.Taken, "the latest earlier backup is used")

				require.Equal(t, At(b.Start), b.FindQuickly(t, cluster.RestoreRequest{Backup: b.Start.Format(backup.NameLayout)}).Backup.Taken)
			})
		})
	}
}

func TestRestoreReadsOnlyNeededLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewLargeBucket(t, 30, 10*time.Second, 24*time.Hour)
		m := load(t, b, b.Start.AddDate(0, 0, 1).Format(backup.NameLayout))
		past := restore.OpenPointInTime(b, m, m.Taken+600_000, t.TempDir())
		require.NoError(t, past.Fetch(t.Context(), []int{0}))
		require.NoError(t, past.Close())
		require.Less(t, b.Requests.Load(), int64(500), "ten minutes before the backup, and eleven after it")
	})
}

func TestSummaryRecordsOldGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewLargeBucket(t, 4, 5*time.Minute, 48*time.Hour)
		gap := b.Start.Add(5 * time.Hour)
		b.Lost = func(written time.Time, node int) bool { return written.Equal(gap) && node == 1 }
		req := cluster.RestoreRequest{At: At(gap.Add(time.Hour))}

		// Without a summary, the search misses the gap but the restore detects it.
		_, m, err := backup.Find(t.Context(), b, req)
		require.NoError(t, err)
		err = restore.OpenPointInTime(b, m, req.At, t.TempDir()).Fetch(t.Context(), []int{1})
		require.ErrorContains(t, err, "the latest time that can be restored is "+backup.FormatTime(At(gap.Add(-b.Interval))))

		cat := backup.NewCatalog(b, ClusterA)
		backups, err := cat.List(t.Context())
		require.NoError(t, err)
		require.NoError(t, cat.CompactLog(t.Context(), backups))
		_, _, err = backup.Find(t.Context(), b, req)
		require.Equal(t, cluster.BackupNotCovered, reasonOf(t, err))
		require.ErrorContains(t, err, "to "+backup.FormatTime(At(gap.Add(-b.Interval))))
		require.Equal(t, At(b.Ended), b.FindQuickly(t, cluster.RestoreRequest{}).Restore.Until)

		before := b.Requests.Load()
		backups, err = cat.List(t.Context())
		require.NoError(t, err)
		require.NoError(t, cat.CompactLog(t.Context(), backups))
		require.Less(t, b.Requests.Load()-before, int64(12), "nothing is read twice")
		require.Equal(t, []cluster.Millis{At(b.Ended), At(gap.Add(-b.Interval))}, []cluster.Millis{
			backups[0].RestorableTo, backups[1].RestorableTo,
		})
	})
}

func TestRestorableTimeIsMinimumOverPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewLargeBucket(t, 2, 10*time.Second, 24*time.Hour)
		stopped := b.Ended.Add(-90 * time.Minute)
		b.Lost = func(written time.Time, node int) bool { return node == 1 && written.After(stopped) }
		_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
		found, _, err := backup.Find(t.Context(), b, suggestedBy(t, err))
		require.NoError(t, err)
		require.Equal(t, At(stopped), found.Restore.Until)
	})
}
