package backup_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestReferencesAndNamesInLogsOfEarlierBuilds(t *testing.T) {
	golden.Read(t, "references", func(t *testing.T) []byte {
		dir := t.TempDir()
		SaveCounters(t, OpenDirBucket(t, dir), true)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b, lost := OpenDirBucket(t, golden.Unpack(t, content)), backup.LogName(ClusterA, "n0", Second(10))
		require.NoError(t, b.Delete(t.Context(), lost))
		_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
		require.ErrorContains(t, err, lost+" is missing")

		require.NoError(t, backup.Compact(t.Context(), b, ClusterA, At(Day), time.Now()))
		identity, err := backup.IdentityInLog(t.Context(), b, ClusterA)
		require.NoError(t, err)
		require.Equal(t, "shop", identity.Name, "merging keeps the name")
	})
}

func TestObjectThatIsMergedOrWasNotListedIsNotMissing(t *testing.T) {
	b := NewMemBucket()
	refs := backup.References{backup.LogName(ClusterA, "n0", Second(SaveCounters(t, b, true))): true}
	for range 2 {
		damage, err := backup.CheckExist(refs, t.Context(), b, ClusterA, 0, func(string) bool { return false })
		require.NoError(t, err)
		require.Empty(t, damage)
		require.NoError(t, backup.Compact(t.Context(), b, ClusterA, At(Day), time.Now()))
	}
}

func TestLogOfAnotherNameIsNoSuccessor(t *testing.T) {
	for name, refused := range map[string]bool{"shop": true, "renamed": true, "blog": false} {
		b := SaveAll(t, BackupSpec{"a", "shop", "", 0})
		origin := backup.LogOrigin{Identity: cluster.Identity{Namespace: "web", Name: name}}
		_, err := new(backup.LogBuilder).Put(t.Context(), b, "b", "n1", origin, Day.Add(time.Hour))
		require.NoError(t, err)
		req := cluster.RestoreRequest{Cluster: "a", As: cluster.Identity{Namespace: "web", Name: "renamed"}, IfExists: true}
		_, _, err = backup.Find(t.Context(), b, req)
		require.Equal(t, refused, err != nil, "%s: %v", name, err)
	}
}
