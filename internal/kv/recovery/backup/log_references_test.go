package backup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestReferencesAndNamesInLogsOfEarlierBuilds(t *testing.T) {
	golden.Read(t, "references", func(t *testing.T) []byte {
		dir := t.TempDir()
		saveCounters(t, openDirBucket(t, dir), true)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b, lost := openDirBucket(t, golden.Unpack(t, content)), logName(clusterA, "n0", second(10))
		require.NoError(t, b.Delete(t.Context(), lost))
		_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
		require.ErrorContains(t, err, lost+" is missing")

		require.NoError(t, compactor{b, clusterA}.compact(t.Context(), at(day), time.Now()))
		o, err := loadOrphanLog(t.Context(), b, clusterA)
		require.NoError(t, err)
		require.Equal(t, "shop", o.identity.Name, "merging keeps the name")
	})
}

func TestObjectThatIsMergedOrWasNotListedIsNotMissing(t *testing.T) {
	b := newMemBucket()
	refs := references{logName(clusterA, "n0", second(saveCounters(t, b, true))): true}
	for range 2 {
		damage, err := refs.checkExist(t.Context(), b, clusterA, 0, func(string) bool { return false })
		require.NoError(t, err)
		require.Empty(t, damage)
		require.NoError(t, compactor{b, clusterA}.compact(t.Context(), at(day), time.Now()))
	}
}

func TestLogOfAnotherNameIsNoSuccessor(t *testing.T) {
	for name, refused := range map[string]bool{"shop": true, "renamed": true, "blog": false} {
		b := saveAll(t, backupSpec{"a", "shop", "", 0})
		origin := LogOrigin{Identity: cluster.Identity{Namespace: "web", Name: name}}
		_, err := new(LogBuilder).Put(t.Context(), b, "b", "n1", origin, day.Add(time.Hour))
		require.NoError(t, err)
		req := cluster.RestoreRequest{Cluster: "a", As: cluster.Identity{Namespace: "web", Name: "renamed"}, IfExists: true}
		_, _, err = Find(t.Context(), b, req)
		require.Equal(t, refused, err != nil, "%s: %v", name, err)
	}
}
