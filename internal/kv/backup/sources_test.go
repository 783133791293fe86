package backup

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/vfs/golden"
)

// backupSpec describes a test backup: the cluster's ID, its name in the namespace "web", the cluster that it was
// restored from, and the hour.
type taken struct {
	id, name, from string
	hour           int
}

func saveAll(t *testing.T, backups ...taken) bucket.Bucket {
	b := openFolder(t, t.TempDir())
	for _, one := range backups {
		when := day.Add(time.Duration(one.hour) * time.Hour)
		m := save(t, b, one.id, when.Format(nameLayout), when, 1)
		if m.RestoredFrom = one.from; one.name != "" {
			m.Identity = cluster.Identity{Namespace: "web", Name: one.name}
		}
		resave(t, b, m)
	}
	return b
}

func resave(t *testing.T, b bucket.Bucket, m *Manifest) {
	require.NoError(t, b.Delete(t.Context(), folderOf(m.ClusterID, m.Name)+manifestFile))
	require.NoError(t, m.Save(t.Context(), b))
}

func TestARestoreNeverGuessesTheCluster(t *testing.T) {
	type wish = cluster.RestoreWish
	const none = "none"
	var (
		single    = []taken{{"a", "shop", "", 0}}
		trial     = []taken{{"a", "shop", "", 0}, {"b", "trial", "a", 1}}
		recovered = []taken{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"c", "shop", "b", 2}}
		drill     = []taken{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"a", "shop", "", 2}, {"b", "shop", "a", 3}}
		reapplied = []taken{{"a", "shop", "", 0}, {"b", "shop", "", 1}}
		old       = []taken{{"a", "", "", 0}, {"b", "", "", 1}}
	)
	for name, test := range map[string]struct {
		backups []taken
		wish    wish
		want    string // a cluster ID, a reason, or none
	}{
		"the only one":             {single, wish{}, "a"},
		"the only one, unnamed":    {old[:1], wish{IfExists: true}, "a"},
		"another name":             {single, wish{Cluster: "blog"}, "BackupNotFound"},
		"after a trial":            {trial, wish{}, "SeveralClusters"},
		"a time after a trial":     {trial, wish{At: at(day.Add(time.Hour))}, "SeveralClusters"},
		"by name":                  {trial, wish{Cluster: "shop"}, "a"},
		"by namespace and name":    {trial, wish{Cluster: "web/trial"}, "b"},
		"another namespace":        {trial, wish{Cluster: "test/shop"}, "BackupNotFound"},
		"a backup of another":      {trial, wish{Cluster: "b", Backup: "a/" + day.Format(nameLayout)}, "BackupNotFound"},
		"recovered, not selected":  {recovered, wish{}, "SeveralClusters"},
		"recovered twice":          {recovered, wish{Cluster: "shop"}, "c"},
		"before the recovery":      {recovered, wish{Cluster: "shop", At: at(day)}, "a"},
		"a drill with the name":    {drill, wish{Cluster: "shop"}, "SeveralClusters"},
		"started empty":            {reapplied, wish{Cluster: "shop", IfExists: true}, "SeveralClusters"},
		"by ID":                    {reapplied, wish{Cluster: "a"}, "a"},
		"unnamed":                  {old, wish{}, "SeveralClusters"},
		"unnamed may be the one":   {old[:1], wish{Cluster: "shop", IfExists: true}, "SeveralClusters"},
		"nothing yet":              {nil, wish{Cluster: "shop", IfExists: true}, none},
		"only others":              {trial, wish{Cluster: "blog", IfExists: true}, none},
		"a time that is not there": {single, wish{At: 1, IfExists: true}, "NotCovered"},
		"a name that is not there": {single, wish{Backup: "typo", IfExists: true}, "BackupNotFound"},
	} {
		t.Run(name, func(t *testing.T) {
			switch found, _, err := Find(t.Context(), saveAll(t, test.backups...), test.wish); {
			case err != nil:
				require.EqualValues(t, test.want, reasonOf(t, err), "%v", err)
			case found.None:
				require.Equal(t, none, test.want)
			default:
				require.Equal(t, test.want, found.Backup.ClusterID)
			}
		})
	}
	_, _, err := Find(t.Context(), saveAll(t, trial...), wish{})
	require.ErrorContains(t, err, "b (web/trial, restored from a, 2 keys, restorable until 2026-12-20T04:00:00Z); a (web/shop, 2 keys, ")
}

func TestAClusterDoesNotStartEmptyBecauseItsBackupIsBroken(t *testing.T) {
	for _, lost := range []string{manifestFile, "0011223344556677/00001.state.zst"} {
		dir := t.TempDir()
		b := openFolder(t, dir)
		save(t, b, clusterA, "only", day, 1)
		require.NoError(t, os.Remove(filepath.Join(dir, folderOf(clusterA, "only"), lost)))
		for _, selector := range []string{"", "shop", clusterA} {
			_, _, err := Find(t.Context(), b, cluster.RestoreWish{IfExists: true, Cluster: selector})
			require.Error(t, err, "%s, %q", lost, selector)
		}
	}
}

func TestANewClusterReportsEarlierBackups(t *testing.T) {
	b := saveAll(t, taken{"a", "shop", "", 0}, taken{"b", "blog", "", 1})
	status := func(id, name string, restore *cluster.Restore) *cluster.BackupsStatus {
		m := &cluster.Map{ClusterID: id, Restore: restore}
		m.Settings.Backups = cluster.Backups{Place: cluster.BackupPlace{URL: "s3://b"}, Identity: cluster.Identity{Namespace: "web", Name: name}}
		o := newTestKeeper(b, m).inOffice()
		defer o.end()
		require.NoError(t, o.look(t.Context()))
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

func TestMetricsShowThatBackupsAreWantedWhileTheBucketIsUnreadable(t *testing.T) {
	m := &cluster.Map{ClusterID: clusterA}
	m.Settings.Backups.Place.URL = "file:///missing"
	k := newTestKeeper(openFolder(t, filepath.Join(t.TempDir(), "missing")), m)
	require.Error(t, k.inOffice().look(t.Context()))
	defer k.leave()
	registry := prometheus.NewRegistry()
	registry.MustRegister(k.Collector())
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

func TestEveryRestoredPartitionHasTheSettings(t *testing.T) {
	place, before := openFolder(t, t.TempDir()), []*store.Store{store.New(0), store.New(1)}
	for _, s := range before {
		s.PutDocument(store.Settings, "notify-keyspace-events", []byte("Ex"))
	}
	saveStores(t, place, before, ring.Spread)
	stores, err := loadAll(t, place, firstMap("new", 8))
	require.NoError(t, err)
	for _, s := range stores {
		require.Equal(t, "Ex", string(s.Document(store.Settings, "notify-keyspace-events")))
	}
}

func TestLocationsWithIdentitiesAndSummaries(t *testing.T) {
	identity := cluster.Identity{Namespace: "web", Name: "shop"}
	golden.Read(t, "location", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := newHistory(t, openFolder(t, dir))
		m := h.backUp("first")
		m.Identity, m.Spec, m.RestoredFrom = identity, `{"replicas":5}`, clusterB
		resave(t, h.place, m)
		h.shipEntries(0, 1, 1)
		h.shipEntries(1, 1, 1, set("a", "1"), words("ringkv.split 2 0"))
		h.shipEntries(2, 2, 4)
		shelf, backups := h.list()
		require.NoError(t, shelf.TidyLog(t.Context(), backups))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := openFolder(t, golden.Unpack(t, content))
		found, m, err := Find(t.Context(), b, cluster.RestoreWish{Cluster: "web/shop"})
		require.NoError(t, err)
		require.Equal(t, identity, found.Backup.Identity)
		require.JSONEq(t, `{"replicas":5}`, found.Spec)
		require.Equal(t, clusterB, m.RestoredFrom)
		s, err := loadSummary(t.Context(), b, clusterA)
		require.NoError(t, err)
		require.Equal(t, hourOf(at(day)), s.through)
		require.NotZero(t, s.sizes[s.through])
		require.Equal(t, map[uint32]cluster.Millis{2: at(second(2))}, s.cover.made)
		through, gap := s.cover.after(m)
		require.Equal(t, at(second(9)), through)
		require.False(t, gap)
	})
}
