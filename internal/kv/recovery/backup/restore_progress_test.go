package backup_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
)

func TestProgressOfARestoreIncludesTheLog(t *testing.T) {
	c := &Counters{Cluster: NewCluster(t, NewMemBucket())}
	c.Complete("empty")
	for range 50 {
		c.Count(1)
		c.ArchiveAll()
	}
	found, _, err := backup.Find(t.Context(), c.Location, cluster.RestoreRequest{})
	require.NoError(t, err)
	r, err := restore.Begin(t.Context(), c.Location, &cluster.Map{ClusterID: "new", Partitions: 1, Restore: &found.Restore}, t.TempDir())
	require.NoError(t, err)
	defer r.Close()

	var downloaded atomic.Uint64
	require.NoError(t, r.ReadLog(t.Context(), AllOf(1), func(bytes int) error { downloaded.Add(uint64(bytes)); return nil }))
	require.InEpsilon(t, r.ReadBytes(AllOf(1)), downloaded.Load(), 0.1)

	replayed, stop := uint64(0), errors.New("stop")
	_, err = r.Load(t.Context(), AllOf(1), func(bytes int) error {
		if replayed += uint64(bytes); replayed > downloaded.Load()/3 {
			return stop
		}
		return nil
	})
	require.ErrorIs(t, err, stop, "the replay reports its progress, and can be interrupted")
}
