package manager

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// fakeHost is a node that leads no partition, so its backups start and do not finish.
type fakeHost struct {
	Member
	m *cluster.Map
}

func (fakeHost) ID() cluster.NodeID { return "n1" }

func (h fakeHost) Cluster() (*cluster.Map, cluster.NodeID) { return h.m, "n1" }

func (fakeHost) Pace() func() { return func() {} }

func (fakeHost) BorrowMemory(wanted int64) (int64, func()) { return wanted, func() {} }

func newTestManager(b bucket.Bucket, m *cluster.Map) *Manager {
	open := func(cluster.BackupLocation) (bucket.Bucket, error) { return b, nil }
	return New(Options{Host: fakeHost{m: m}, OpenBackups: open, OpenRestore: open, Logger: slog.New(slog.DiscardHandler)})
}

func TestTheScheduleAndExpiryDoNotDependOnTheArchive(t *testing.T) {
	for _, logFails := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := NewLargeBucket(t, 30, 10*time.Second, 24*time.Hour)
			b.LogFails.Store(logFails)
			m := &cluster.Map{ClusterID: ClusterA, Partitions: 4}
			m.Settings.Backups = cluster.Backups{
				Location: cluster.BackupLocation{URL: "s3://old"}, Schedule: "0 3 * * *", KeepDays: 25, LogSeconds: 10,
			}
			mgr := newTestManager(b, m)
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			defer cancel()
			var s *cluster.BackupsStatus
			go mgr.Run(ctx)
			for s == nil || s.Running == nil {
				require.NoError(t, ctx.Err(), "the backup that is due starts")
				time.Sleep(100 * time.Millisecond)
				var err error
				s, err = mgr.BackupsStatus(ctx)
				require.NoError(t, err)
			}
			require.Len(t, s.Backups, 24)
			if !logFails {
				require.Equal(t, At(b.Ended), s.ArchivedTo)
			}
			cancel()
			time.Sleep(time.Minute) // simulated time; lets in-flight requests finish
		})
	}
}

func TestASearchOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewLargeBucket(t, 30, 10*time.Second, 24*time.Hour)
		mgr := newTestManager(b, nil)
		for try := 1; ; try++ {
			ctx, cancel := context.WithTimeout(t.Context(), 4*RequestLatency)
			found, err := mgr.FindBackup(ctx, cluster.RestoreRequest{})
			if cancel(); err == nil {
				require.Greater(t, try, 1)
				require.Equal(t, At(b.Ended), found.Restore.Until)
				break
			}
			require.Less(t, try, 20)
		}
		require.Less(t, b.Requests.Load(), int64(600))
	})
}
