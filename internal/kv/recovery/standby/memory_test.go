package standby_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// overwrite writes that many MiB to one key in one command, so no point can divide them and the data does not grow.
func (s *site) overwrite(mebibytes int) {
	args, value := []string{"MSET"}, strings.Repeat("v", 1<<20)
	for range mebibytes {
		args = append(args, "key", value)
	}
	s.write(append(args, "key", "new")...)
}

// noise returns a value that does not compress.
func noise(length int) string {
	b := make([]byte, length)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
	return string(b)
}

// burst calls write while the primary logs no points.
func (s *site) burst(write func()) {
	resume := s.pauseAt("point")
	write()
	resume()
}

func TestStandbyFollowsARenameOfMoreThanItsMemory(t *testing.T) {
	t.Parallel()
	from, to := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	east := newSite(t, 1, cluster.BackupLocation{}, tiered(8<<20), inAnotherRegion).createPrimary(2)
	west := newSite(t, 1, cluster.BackupLocation{}, tiered(8<<20)).createStandby(east.direct())
	elements := append([]string{"RPUSH", from}, slices.Repeat([]string{noise(10 << 10)}, 100)...)
	for range 48 {
		east.write(elements...)
	}
	west.act(cluster.ActionWait, 0)
	copied := west.failOnce(func(string) bool { return west.reason() != "" && !west.reason().IsTransient() })
	east.burst(func() {
		rename := fixture.NewCall(t, "RENAME", from, to)
		east.nodes[0].Node.Submit([]*command.Call{rename})
		require.Equal(t, "+OK\r\n", string(rename.Wait()))
	})
	west.requireIdentical()
	require.False(t, copied(), "it has had no problem")
	require.Equal(t, ":4800\r\n", west.read("LLEN", to))
}

func TestStandbyExecutesABurstInPartsIfItsVolumeIsSmall(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(2)
	west := newSite(t, 1, cluster.BackupLocation{}, withVolume(32<<20)).createStandby(east.direct())
	keys := []string{nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)}
	west.act(cluster.ActionWait, 0)
	var applied atomic.Bool
	east.burst(func() {
		for i := range 36 {
			east.write("SET", keys[i%2], fmt.Sprint(i, noise(512<<10)))
		}
	})
	interrupted := west.failOnce(func(step string) bool {
		if assert.NotEqual(t, cluster.StandbyCopying, west.reason()); !west.isBetweenPoints() {
			return false
		}
		applied.Store(applied.Load() || strings.HasPrefix(step, "apply"))
		return applied.Load() && strings.HasPrefix(step, "stage")
	})
	fixture.WaitFor(t, "the whole burst, and never a part of it", func() bool {
		reply := west.read("GETRANGE", keys[1], "0", "1")
		require.Contains(t, []string{nodetest.Bulk(""), nodetest.Bulk("35")}, reply)
		return reply == nodetest.Bulk("35")
	})
	require.True(t, interrupted())
	west.requireIdentical()
}

func (s *site) isBetweenPoints() bool {
	result, err := s.try(cluster.ActionStatus, 0)
	return err == nil && strings.Contains(result.Status.Message, "cannot be read or promoted")
}

func TestSmallerStandbyTakesACopyInsteadOfAWriteThatItHasNoMemoryFor(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	east.write("SET", "key", "old")
	west := newSite(t, 1, cluster.BackupLocation{}, tiered(8<<20)).createStandby(east.direct())
	west.act(cluster.ActionWait, 0)
	east.overwrite(20)
	status := west.awaitStatus("the refusal", func(s *cluster.StandbyStatus) bool { return s.Reason == cluster.StandbyNotEnoughRoom })
	require.Contains(t, status.Message, "no memory for a write of 20")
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
