package backup

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// backupSpec describes a test backup: the cluster's ID, its name in the namespace "web", the cluster that it was
// restored from, and the hour. A name such as HOST:DIR is that of a directory, and =NAME has no namespace.
type backupSpec struct {
	id, name, from string
	hour           int
}

func saveAll(t *testing.T, backups ...backupSpec) bucket.Bucket {
	b := openDirBucket(t, t.TempDir())
	for _, one := range backups {
		when := day.Add(time.Duration(one.hour) * time.Hour)
		m := save(t, b, one.id, when.Format(nameLayout), when, 1)
		if m.RestoredFrom = one.from; one.name != "" {
			m.Identity = identityOf(one.name)
		}
		resave(t, b, m)
	}
	return b
}

func identityOf(name string) cluster.Identity {
	if host, dir, ok := strings.Cut(name, ":"); ok {
		return cluster.DirectoryIdentity(host, dir)
	}
	if plain, ok := strings.CutPrefix(name, "="); ok {
		return cluster.Identity{Name: plain}
	}
	return cluster.Identity{Namespace: "web", Name: name}
}

func resave(t *testing.T, b bucket.Bucket, m *Manifest) {
	require.NoError(t, b.Delete(t.Context(), backupDir(m.ClusterID, m.Name)+manifestFile))
	require.NoError(t, m.Save(t.Context(), b))
}

func TestARestoreNeverGuessesTheCluster(t *testing.T) {
	type req = cluster.RestoreRequest
	const none = "none"
	var (
		single      = []backupSpec{{"a", "shop", "", 0}}
		trial       = []backupSpec{{"a", "shop", "", 0}, {"b", "trial", "a", 1}}
		recovered   = []backupSpec{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"c", "shop", "b", 2}}
		drill       = []backupSpec{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"a", "shop", "", 2}, {"b", "shop", "a", 3}}
		reapplied   = []backupSpec{{"a", "shop", "", 0}, {"b", "shop", "", 1}}
		branched    = []backupSpec{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"c", "shop", "a", 2}}
		repaired    = []backupSpec{{"a", "shop", "", 0}, {"b", "shop", "", 1}, {"c", "shop", "a", 2}}
		drilled     = append(slices.Clone(drill), backupSpec{"c", "shop", "a", 4})
		upgraded    = []backupSpec{{"a", "", "", 0}, {"b", "shop", "a", 1}}
		shop, other = cluster.Identity{Namespace: "web", Name: "shop"}, cluster.Identity{Namespace: "web", Name: "trial"}
		old         = []backupSpec{{"a", "", "", 0}, {"b", "", "", 1}}
		copied      = []backupSpec{{"a", "h:/a/data", "", 0}, {"b", "h:/b/data", "a", 1}}
		moved       = []backupSpec{{"a", "h:/data", "", 0}, {"b", "i:/data", "a", 1}}
		named       = append(slices.Clone(copied), backupSpec{"c", "=data", "", 0})
		ownName     = req{Cluster: "data", As: identityOf("=data"), IfExists: true}
	)
	for name, test := range map[string]struct {
		backups []backupSpec
		request req
		want    string // a cluster ID, a reason, or none
	}{
		"the only one":                          {single, req{}, "a"},
		"the only one, unnamed":                 {old[:1], req{IfExists: true}, "a"},
		"another name":                          {single, req{Cluster: "blog"}, "BackupNotFound"},
		"after a trial":                         {trial, req{}, "SeveralClusters"},
		"a time after a trial":                  {trial, req{At: at(day.Add(time.Hour))}, "SeveralClusters"},
		"by name":                               {trial, req{Cluster: "shop"}, "a"},
		"by namespace and name":                 {trial, req{Cluster: "web/trial"}, "b"},
		"another namespace":                     {trial, req{Cluster: "test/shop"}, "BackupNotFound"},
		"backup of another cluster":             {trial, req{Cluster: "b", Backup: "a/" + day.Format(nameLayout)}, "BackupNotFound"},
		"recovered, not selected":               {recovered, req{}, "SeveralClusters"},
		"recovered twice":                       {recovered, req{Cluster: "shop"}, "c"},
		"before the recovery":                   {recovered, req{Cluster: "shop", At: at(day)}, "a"},
		"trial restore with the same name":      {drill, req{Cluster: "shop"}, "SeveralClusters"},
		"started empty":                         {reapplied, req{Cluster: "shop", IfExists: true}, "SeveralClusters"},
		"recovered to an earlier time":          {branched, req{Cluster: "shop"}, "c"},
		"a time in an abandoned branch":         {branched, req{Cluster: "shop", At: at(day.Add(time.Hour))}, "b"},
		"recovered after starting empty":        {repaired, req{Cluster: "shop"}, "c"},
		"recovered after a drill":               {drilled, req{Cluster: "shop"}, "c"},
		"a time during a drill":                 {drilled, req{Cluster: "shop", At: at(day.Add(time.Hour))}, "SeveralClusters"},
		"ID in a lasting command":               {recovered, req{Cluster: "a", As: shop, IfExists: true}, "c"},
		"ID from an earlier tool":               {branched, req{Cluster: "a", IfExists: true}, "c"},
		"ID without a name":                     {upgraded, req{Cluster: "a", As: shop, IfExists: true}, "b"},
		"ID whose backups are deleted":          {recovered[1:], req{Cluster: "a", As: shop, IfExists: true}, "c"},
		"ID that nothing refers to":             {recovered[2:], req{Cluster: "a", As: shop, IfExists: true}, "BackupNotFound"},
		"ID after starting empty":               {reapplied, req{Cluster: "a", As: shop, IfExists: true}, "a"},
		"ID after a trial":                      {trial, req{Cluster: "a", As: shop, IfExists: true}, "a"},
		"ID of the seed of a copy":              {trial, req{Cluster: "a", As: other, IfExists: true}, "b"},
		"ID of a cluster that outlived a drill": {drill[:3], req{Cluster: "a", As: shop, IfExists: true}, "a"},
		"ID during a drill":                     {drill, req{Cluster: "a", As: shop, IfExists: true}, "SeveralClusters"},
		"ID in a second recovery":               {recovered, req{Cluster: "a", As: shop}, "SeveralClusters"},
		"ID in a second trial":                  {trial, req{Cluster: "a", As: other}, "a"},
		"ID and time":                           {recovered, req{Cluster: "a", As: shop, At: at(day), IfExists: true}, "a"},
		"ID and a successor's backup":           {recovered, req{Cluster: "a", Backup: "b/2026-12-20-040000", IfExists: true}, "b"},
		"two directories with one name":         {copied, req{Cluster: "data"}, "SeveralClusters"},
		"by host and directory":                 {copied, req{Cluster: "h:/a/data"}, "a"},
		"ID after a copy in another directory":  {copied, req{Cluster: "a", As: identityOf("h:/c/data")}, "a"},
		"ID after a recovery on another host":   {moved, req{Cluster: "a", As: identityOf("j:/data")}, "SeveralClusters"},
		"own name is that of a directory":       {copied[:1], ownName, "SeveralClusters"},
		"own name is that of a KVCluster":       {single, req{Cluster: "shop", As: identityOf("=shop"), IfExists: true}, "SeveralClusters"},
		"own name beside such directories":      {named, ownName, "c"},
		"by ID":                                 {reapplied, req{Cluster: "a"}, "a"},
		"unnamed":                               {old, req{}, "SeveralClusters"},
		"unnamed cluster is ambiguous":          {old[:1], req{Cluster: "shop", IfExists: true}, "SeveralClusters"},
		"nothing yet":                           {nil, req{Cluster: "shop", IfExists: true}, none},
		"only others":                           {trial, req{Cluster: "blog", IfExists: true}, none},
		"time not covered":                      {single, req{At: 1, IfExists: true}, "NotCovered"},
		"unknown name":                          {single, req{Backup: "typo", IfExists: true}, "BackupNotFound"},
	} {
		t.Run(name, func(t *testing.T) {
			switch found, _, err := Find(t.Context(), saveAll(t, test.backups...), test.request); {
			case err != nil:
				require.EqualValues(t, test.want, reasonOf(t, err), "%v", err)
			case found.None:
				require.Equal(t, none, test.want)
			default:
				require.Equal(t, test.want, found.Backup.ClusterID)
			}
		})
	}
	_, _, err := Find(t.Context(), saveAll(t, trial...), req{})
	require.ErrorContains(t, err, "b (web/trial, restored from a, 2 keys, restorable until 2026-12-20T04:00:00Z); a (web/shop, 2 keys, ")
}

func TestAClusterDoesNotStartEmptyBecauseItsBackupIsBroken(t *testing.T) {
	for _, lost := range []string{manifestFile, "0011223344556677/00001.state.zst"} {
		dir := t.TempDir()
		b := openDirBucket(t, dir)
		save(t, b, clusterA, "only", day, 1)
		require.NoError(t, os.Remove(filepath.Join(dir, backupDir(clusterA, "only"), lost)))
		for _, selector := range []string{"", "shop", clusterA} {
			_, _, err := Find(t.Context(), b, cluster.RestoreRequest{IfExists: true, Cluster: selector})
			require.Error(t, err, "%s, %q", lost, selector)
		}
	}
}

func TestARestoreDoesNotFallBackToAReplacedCluster(t *testing.T) {
	shop, name := cluster.Identity{Namespace: "web", Name: "shop"}, day.Add(time.Hour).Format(nameLayout)
	for how, marker := range map[string]startMarker{"lost manifest": {Taken: at(day.Add(time.Hour))}, "interrupted first backup": {}} {
		b := saveAll(t, backupSpec{"a", "shop", "", 0}, backupSpec{"b", "shop", "a", 1})
		marker.Identity, marker.RestoredFrom = shop, "a"
		content, err := json.Marshal(marker)
		require.NoError(t, err)
		require.NoError(t, b.Create(t.Context(), backupDir("b", name)+startMarkerFile, content))
		require.NoError(t, b.Delete(t.Context(), backupDir("b", name)+manifestFile))
		require.NoError(t, b.Create(t.Context(), logName("b", "n1", day.Add(time.Hour)), nil))
		for _, selector := range []string{"shop", "a"} {
			_, _, err := Find(t.Context(), b, cluster.RestoreRequest{Cluster: selector, As: shop, IfExists: true})
			accept := suggestedBy(t, err)
			accept.Cluster, accept.As, accept.IfExists = selector, shop, true
			found, _, err := Find(t.Context(), b, accept)
			require.NoError(t, err, how)
			require.Equal(t, "a", found.Backup.ClusterID)
		}
	}
}

func TestANewClusterReportsEarlierBackups(t *testing.T) {
	b := saveAll(t, backupSpec{"a", "shop", "", 0}, backupSpec{"b", "blog", "", 1})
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
	m := &cluster.Map{ClusterID: clusterA}
	m.Settings.Backups.Location.URL = "file:///missing"
	mgr := newTestManager(openDirBucket(t, filepath.Join(t.TempDir(), "missing")), m)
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

func TestEveryRestoredPartitionHasTheSettings(t *testing.T) {
	location, before := openDirBucket(t, t.TempDir()), []*store.Store{store.New(0), store.New(1)}
	for _, s := range before {
		s.PutMetadata(store.Settings, "notify-keyspace-events", []byte("Ex"))
	}
	saveStores(t, location, before, ring.Spread)
	stores, err := loadAll(t, location, initialMap("new", 8))
	require.NoError(t, err)
	for _, s := range stores {
		require.Equal(t, "Ex", string(s.Metadata(store.Settings, "notify-keyspace-events")))
	}
}

func TestLocationsWithIdentitiesAndSummaries(t *testing.T) {
	identity := cluster.Identity{Namespace: "web", Name: "shop"}
	golden.Read(t, "location", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := newTestCluster(t, openDirBucket(t, dir))
		m := h.backUp("first")
		m.Identity, m.Spec, m.RestoredFrom = identity, `{"replicas":5}`, clusterB
		resave(t, h.location, m)
		h.archiveEntries(0, 1, 1)
		h.archiveEntries(1, 1, 1, set("a", "1"), words("ringkv.split 2 0"))
		h.archiveEntries(2, 2, 4)
		cat, backups := h.list()
		require.NoError(t, cat.CompactLog(t.Context(), backups))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := openDirBucket(t, golden.Unpack(t, content))
		found, m, err := Find(t.Context(), b, cluster.RestoreRequest{Cluster: "web/shop"})
		require.NoError(t, err)
		require.Equal(t, identity, found.Backup.Identity)
		require.JSONEq(t, `{"replicas":5}`, found.Spec)
		require.Equal(t, clusterB, m.RestoredFrom)
		s, err := loadSummary(t.Context(), b, clusterA)
		require.NoError(t, err)
		require.Equal(t, hourOf(at(day)), s.through)
		require.NotZero(t, s.sizes[s.through])
		require.Equal(t, map[uint32]cluster.Millis{2: at(second(2))}, s.coverage.splitAt)
		through, gap := s.coverage.restorableTo(m)
		require.Equal(t, at(second(9)), through)
		require.False(t, gap)
	})
}
