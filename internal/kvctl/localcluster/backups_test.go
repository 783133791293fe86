package localcluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestRepeatingTheLocationKeepsTheClustersName(t *testing.T) {
	var saved desiredState
	for _, start := range []struct{ given, want string }{{"shop", "shop"}, {"", "shop"}, {"store", "store"}} {
		c := &Cluster{options: Options{Dir: t.TempDir(), Backups: &Backups{Complete: true, Backups: cluster.Backups{
			Location: cluster.BackupLocation{URL: "s3://acme"}, Identity: cluster.Identity{Name: start.given},
		}}}}
		_, err := c.applyBackups(&saved)
		require.NoError(t, err)
		require.Equal(t, cluster.Identity{Name: start.want}, saved.Backups.Identity)
	}
}
