package manager

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestBackupsExpireOnlyIfTheLocationsClockAgrees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		b := OpenDirBucket(t, dir)
		for _, name := range []string{"older", "newer"} {
			time.Sleep(time.Hour)
			Save(t, b, ClusterA, name, time.Now(), 1)
		}
		setModified(t, dir, time.Now())
		m := &cluster.Map{ClusterID: ClusterA}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, KeepDays: 7, KeepAtLeast: 1}
		mgr := newTestManager(b, m)
		mgr.opts.Now = func() time.Time { return time.Now().AddDate(1, 0, 0) }
		active := mgr.syncActive()
		defer active.cancel()
		remaining := func() int {
			active.tick(t.Context())
			active.tasks.Wait()
			return len(active.status().Backups)
		}

		require.Equal(t, 2, remaining())
		time.Sleep(6 * 24 * time.Hour)
		require.Equal(t, 2, remaining())
		time.Sleep(24 * time.Hour)
		require.Equal(t, 1, remaining(), "even if nothing can be written any more")
	})
}

// setModified sets the modification time of all objects, because the file system does not use the test's clock.
func setModified(t *testing.T, dir string, modified time.Time) {
	require.NoError(t, filepath.WalkDir(dir, func(name string, _ os.DirEntry, _ error) error { return os.Chtimes(name, modified, modified) }))
}
