package manager

import (
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
)

func TestANewClusterReportsEarlierBackups(t *testing.T) {
	b := SaveAll(t, BackupSpec{"a", "shop", "", 0}, BackupSpec{"b", "blog", "", 1})
	status := func(id, name string, restore *cluster.Restore) *cluster.BackupsStatus {
		m := &cluster.Map{ClusterID: id, Restore: restore}
		m.Settings.Backups = cluster.Backups{
			Location: cluster.BackupLocation{URL: "s3://b"}, Identity: cluster.Identity{Namespace: "web", Name: name},
		}
		o := newTestManager(b, m).syncActive()
		defer o.cancel()
		require.NoError(t, o.refresh(t.Context()))
		return o.status()
	}
	s := status("new", "shop", nil)
	require.Len(t, s.Others, 2)
	require.Equal(t, "this cluster started empty, but s3://b has backups of an earlier cluster: "+
		"a (web/shop, 2 keys, restorable until 2026-12-20T03:00:00Z)", s.EarlierBackups())
	require.Empty(t, status("new", "shop", &cluster.Restore{Finished: true}).EarlierBackups())
	require.Empty(t, status("new", "wiki", nil).EarlierBackups())
	require.Empty(t, status("a", "shop", nil).EarlierBackups())
}

func TestEnabledMetricWithUnreadableBucket(t *testing.T) {
	m := &cluster.Map{ClusterID: ClusterA}
	m.Settings.Backups.Location.URL = "file:///missing"
	mgr := newTestManager(OpenDirBucket(t, filepath.Join(t.TempDir(), "missing")), m)
	require.Error(t, mgr.syncActive().refresh(t.Context()))
	defer mgr.deactivate()
	registry := prometheus.NewRegistry()
	registry.MustRegister(mgr.Collector())
	families, err := registry.Gather()
	require.NoError(t, err)
	gauges := map[string]float64{}
	for _, f := range families {
		if g := f.GetMetric()[0].GetGauge(); g != nil {
			gauges[f.GetName()] = g.GetValue()
		}
	}
	require.Equal(t, map[string]float64{"ringkv_backups_enabled": 1}, gauges)
}
