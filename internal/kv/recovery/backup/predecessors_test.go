package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestACopyInAnotherDirectoryExpiresNothing(t *testing.T) {
	original := []cluster.BackupSource{{ClusterID: "a", Identity: IdentityOf("h:/a/data"), Oldest: At(Day)}}
	for name, want := range map[string][]string{"h:/a/data": {"a"}, "h:/b/data": nil, "i:/a/data": nil, "=data": nil} {
		r := backup.Replacement{
			RestoredFrom: "a", Settings: cluster.Backups{Identity: IdentityOf(name), KeepDays: 1},
			Backups: []cluster.Backup{{Taken: At(Day.AddDate(0, 0, 5))}},
		}
		require.Equal(t, want, r.Expiring(original, Day.AddDate(0, 0, 6)), name)
	}
}
