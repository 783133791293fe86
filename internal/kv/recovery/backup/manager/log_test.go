package manager

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestGapInTheArchivedLogIsLogged(t *testing.T) {
	synctest.Test(t, testGapIsLogged) // on the real clock, the archive's hour is long over and would not be listed again
}

func testGapIsLogged(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	h.Write(20)
	h.Archive("n1", 0, 1, 10)
	h.Archive("n1", 1, 1, 0)
	m := &cluster.Map{ClusterID: ClusterA, Partitions: 2}
	m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 10}
	var out strings.Builder
	mgr := newTestManager(h.Location, m)
	mgr.opts.Logger = slog.New(slog.NewTextHandler(&out, nil))
	defer mgr.deactivate()
	warnings := func() int {
		require.NoError(t, mgr.syncActive().refresh(t.Context()))
		return strings.Count(out.String(), "the archived log has a gap")
	}
	require.Zero(t, warnings())

	h.Now = h.Now.Add(time.Second)
	h.Archive("n1", 0, 12, 0)
	require.Equal(t, 1, warnings())
	require.Equal(t, 1, warnings(), "it is logged once")
}

func TestPartitionWhoseLogEndsEarlyCausesABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
		time.Sleep(time.Until(h.Now))
		h.BackUp("first")
		h.Write(20)
		m := &cluster.Map{ClusterID: ClusterA, Partitions: 2}
		m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, LogSeconds: 10}
		mgr := newTestManager(h.Location, m)
		defer mgr.deactivate()
		needsBaseAfter := func(wait time.Duration, archived ...int) bool {
			h.Now = h.Now.Add(wait)
			time.Sleep(time.Until(h.Now))
			for _, p := range archived {
				h.Archive(fmt.Sprint("n", p), p, 1, 0)
			}
			am := mgr.syncActive()
			require.NoError(t, am.refresh(t.Context()))
			am.mu.Lock()
			defer am.mu.Unlock()
			return am.needsBase
		}
		require.False(t, needsBaseAfter(minBaseInterval, 0, 1))
		require.False(t, needsBaseAfter(backup.MaxLogLag, 0))
		require.True(t, needsBaseAfter(time.Minute, 0))
	})
}
