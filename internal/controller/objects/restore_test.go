package objects

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestRestoredFrom(t *testing.T) {
	m := &cluster.Map{Restore: &cluster.Restore{Location: cluster.BackupLocation{URL: "s3://acme"}, Backup: "id/night", Until: 7}}
	desired := cluster.RestoreRequest{Location: m.Restore.Location}
	require.True(t, restoredFrom(m, desired), "the newest backup")
	for backup, same := range map[string]bool{"night": true, "id/night": true, "other/night": false, "ight": false, "day": false} {
		desired.Backup = backup
		require.Equal(t, same, restoredFrom(m, desired), backup)
	}
	require.True(t, restoredFrom(m, cluster.RestoreRequest{Location: m.Restore.Location, At: 7}))
	require.False(t, restoredFrom(m, cluster.RestoreRequest{Location: m.Restore.Location, At: 8}))
	require.False(t, restoredFrom(&cluster.Map{}, cluster.RestoreRequest{}), "the cluster started empty")
}

// The nodes need the name to tell a second recovery with the same manifest from a trial restore.
func TestRestoreRequestNamesTheNewCluster(t *testing.T) {
	kvc := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Restore: &v1alpha1.RestoreSpec{Cluster: "0123456789abcdef"}}}
	kvc.Namespace, kvc.Name = "web", "shop"
	require.Equal(t, cluster.Identity{Namespace: "web", Name: "shop"}, RestoreRequest(kvc).As)
}
