package standby_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/nodetest/fixture"
	"github.com/ringkv/ringkv/internal/kv/standby"
)

// overwrite writes that many MiB to one key in one command, so no point can divide them and the data does not grow.
func (s *site) overwrite(mebibytes int) {
	args, value := []string{"MSET"}, strings.Repeat("v", 1<<20)
	for range mebibytes {
		args = append(args, "key", value)
	}
	s.write(append(args, "key", "new")...)
}

func TestStandbyWaitsForMemoryToStageABurst(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	east.write("SET", "key", "old")
	west := newSite(t, 1, cluster.BackupLocation{}, tiered(8<<20)).createStandby(east.direct())
	west.act(cluster.ActionWait, 0)
	east.overwrite(48)
	status := west.awaitStatus("the refusal", func(s *cluster.StandbyStatus) bool { return s.Reason == cluster.StandbyNotEnoughRoom })
	require.Contains(t, status.Message, "give its nodes more memory")
	require.Equal(t, "$3\r\nold\r\n", west.read("GET", "key"))

	var attempts atomic.Int32
	west.crashAt.Store(new(func(step string) error {
		if step == "discard 0" {
			attempts.Add(1)
		}
		return nil
	}))
	fixture.WaitFor(t, "a whole further attempt", func() bool {
		require.Equal(t, cluster.StandbyNotEnoughRoom, west.act(cluster.ActionStatus, 0).Status.Reason)
		return attempts.Load() > 1
	})

	west.stop()
	tiered(256 << 20)(west.nodes[0])
	west.start()
	fixture.WaitFor(t, "the write", func() bool { return west.read("GET", "key") == "$3\r\nnew\r\n" })
	west.requireIdentical()
}

func TestCreationAsksForABackupIfTheLogIsSmallOnlyWhenCompressed(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(1)
	b, err := openBucket(location)
	require.NoError(t, err)
	fixture.WaitFor(t, "the first backup", func() bool {
		status, err := east.nodes[0].Server.Backups.BackupsStatus(t.Context())
		return err == nil && len(status.Backups) > 0 && !status.Backups[0].Incomplete
	})
	east.overwrite(20)
	fixture.WaitFor(t, "the archived log", func() bool { return archivedBytes(t, b, east.id()) > 20<<20 })

	_, err = standby.Find(t.Context(), standby.Access{OpenFollow: openBucket}, cluster.RestoreRequest{Location: location})
	require.ErrorContains(t, err, "to take a new backup for this standby")
}

// archivedBytes returns the size of the entries that follow the newest backup.
func archivedBytes(t *testing.T, b bucket.Bucket, clusterID string) (size int) {
	backups, err := backup.NewCatalog(b, clusterID).List(t.Context())
	require.NoError(t, err)
	m, err := backup.Load(t.Context(), b, clusterID, backups[0].Name)
	require.NoError(t, err)
	log := backup.NewLogReader(b, m)
	_, err = log.Read(t.Context())
	require.NoError(t, err)
	require.NoError(t, log.Drain(func(_ uint32, _ uint64, batch []byte) error {
		size += len(batch)
		return nil
	}))
	return size
}
