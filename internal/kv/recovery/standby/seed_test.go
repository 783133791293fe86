package standby_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestCreationSurvivesAnElectionOnThePrimary(t *testing.T) {
	t.Parallel()
	east, west := newSite(t, 2, cluster.BackupLocation{}).createPrimary(1), newSite(t, 1, cluster.BackupLocation{})
	require.Equal(t, "+OK\r\n", east.do("SET", "before", "1"))
	first := west.find(east.direct()).spec.Restore.Backup

	// With one partition, the coordinator has no reason to move the leadership back.
	role := east.nodes[0].Node.Role()
	var next cluster.Replica
	for _, r := range role.Map().Initial[0] {
		if r.Node != role.Leader(0) {
			next = r
		}
	}
	fixture.WaitFor(t, "the other node to lead", func() bool {
		for _, n := range east.nodes {
			_ = n.Node.TransferLeader(t.Context(), cluster.TransferLeader{ClusterID: east.id(), To: next.ID}) // only the leader accepts it
		}
		return role.Leader(0) == next.Node
	})
	fixture.WaitFor(t, "a write", func() bool { return east.do("SET", "after", "2") == "+OK\r\n" })

	found, err := standby.Find(t.Context(), standby.Access{}, cluster.RestoreRequest{Address: east.direct().Address})
	require.NoError(t, err)
	require.Equal(t, first, found.Restore.Backup, "the primary holds one snapshot")
	west.create().act(cluster.ActionWait, 0)
	require.Equal(t, "*2\r\n$1\r\n1\r\n$1\r\n2\r\n", west.read("MGET", "before", "after"))

	fixture.WaitFor(t, "the release of the snapshot", func() bool {
		seed, err := standby.OpenSeed(t.Context(), standby.Access{}, west.nodes[0].Node.Role().Map())
		require.NoError(t, seed.Close())
		return err != nil
	})
}

func TestNameOfThePrimarySelectsItsReplacement(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	b, err := openBucket(location)
	require.NoError(t, err)
	for _, m := range []backup.Manifest{{ClusterID: "lost", Taken: 1}, {ClusterID: "recovered", Taken: 2, RestoredFrom: "lost"}} {
		m.Format, m.Name, m.Attempt, m.Identity.Name, m.Partitions = 1, "first", "a", "shop", make([]backup.Partition, 1)
		require.NoError(t, m.Save(t.Context(), b))
	}
	_, err = standby.Find(t.Context(), standby.Access{OpenFollow: openBucket}, cluster.RestoreRequest{Location: location, Cluster: "shop"})
	require.ErrorContains(t, err, "cluster recovered has not archived its log")
}

func TestCreationNamesTheDamageToABackup(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east, west := newSite(t, 1, location).createPrimary(1), newSite(t, 1, location)
	restore := west.find(cluster.Follow{Location: location}).spec.Restore
	east.stop()
	snapshots, err := filepath.Glob(strings.TrimPrefix(location.URL, "file://") + "/*/backups/*/*/*.zst")
	require.NoError(t, err)
	for _, name := range snapshots {
		require.NoError(t, os.Remove(name))
	}

	access := standby.Access{OpenFollow: openBucket}
	_, err = standby.Find(t.Context(), access, cluster.RestoreRequest{Location: location})
	require.ErrorContains(t, err, "to take a new backup, because backup")
	seed, err := standby.OpenSeed(t.Context(), access, &cluster.Map{Restore: restore})
	require.NoError(t, err)
	_, err = seed.Load(t.Context(), []uint32{0}, func(int) error { return nil })
	require.ErrorContains(t, err, "is missing. Take a new backup of the primary")
}
