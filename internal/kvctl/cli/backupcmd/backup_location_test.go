package backupcmd

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

func TestListBackupLocationWithoutCluster(t *testing.T) {
	dir := t.TempDir()
	list := func(args ...string) (string, error) {
		var out bytes.Buffer
		cmd := newBackupListCommand(nil)
		cmd.SetOut(&out)
		cmd.SetErr(new(bytes.Buffer))
		cmd.SetArgs(append([]string{"--from", dir}, args...))
		err := cmd.ExecuteContext(t.Context())
		return out.String(), err
	}
	out, err := list()
	require.NoError(t, err)
	require.Contains(t, out, "has no complete backup")

	location, err := backup.OpenLocation(cluster.BackupLocation{URL: "file://" + dir}, "")
	require.NoError(t, err)
	for id, name := range map[string]string{"id-1": "shop", "id-2": "trial"} {
		m := &backup.Manifest{
			Format: 1, Name: "nightly-" + name, ClusterID: id, Identity: cluster.Identity{Namespace: "web", Name: name},
			Attempt: "a", Taken: 1000, Partitions: []backup.Partition{{Keys: 42}},
		}
		require.NoError(t, location.Create(t.Context(), backup.SnapshotObjectName(id, m.Name, "a", 0), nil))
		require.NoError(t, m.Save(t.Context(), location))
	}
	out, err = list()
	require.NoError(t, err)
	require.Regexp(t, `id-1 +web/shop +1 +42 .*\nid-2 +web/trial +1 +42 `, out)

	out, err = list("--of", "shop")
	require.NoError(t, err)
	require.Contains(t, out, "nightly-shop")
	require.NotContains(t, out, "trial")
	_, err = list("--of", "blog")
	require.ErrorContains(t, err, "no backup of cluster blog")
}
