package backup_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestARestoreNeverGuessesTheCluster(t *testing.T) {
	type req = cluster.RestoreRequest
	const none = "none"
	var (
		single      = []BackupSpec{{"a", "shop", "", 0}}
		trial       = []BackupSpec{{"a", "shop", "", 0}, {"b", "trial", "a", 1}}
		recovered   = []BackupSpec{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"c", "shop", "b", 2}}
		drill       = []BackupSpec{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"a", "shop", "", 2}, {"b", "shop", "a", 3}}
		reapplied   = []BackupSpec{{"a", "shop", "", 0}, {"b", "shop", "", 1}}
		branched    = []BackupSpec{{"a", "shop", "", 0}, {"b", "shop", "a", 1}, {"c", "shop", "a", 2}}
		repaired    = []BackupSpec{{"a", "shop", "", 0}, {"b", "shop", "", 1}, {"c", "shop", "a", 2}}
		drilled     = append(slices.Clone(drill), BackupSpec{"c", "shop", "a", 4})
		upgraded    = []BackupSpec{{"a", "", "", 0}, {"b", "shop", "a", 1}}
		shop, other = cluster.Identity{Namespace: "web", Name: "shop"}, cluster.Identity{Namespace: "web", Name: "trial"}
		old         = []BackupSpec{{"a", "", "", 0}, {"b", "", "", 1}}
		copied      = []BackupSpec{{"a", "h:/a/data", "", 0}, {"b", "h:/b/data", "a", 1}}
		moved       = []BackupSpec{{"a", "h:/data", "", 0}, {"b", "i:/data", "a", 1}}
		named       = append(slices.Clone(copied), BackupSpec{"c", "=data", "", 0})
		ownName     = req{Cluster: "data", As: IdentityOf("=data"), IfExists: true}
	)
	for name, test := range map[string]struct {
		backups []BackupSpec
		request req
		want    string // a cluster ID, a reason, or none
	}{
		"the only one":                          {single, req{}, "a"},
		"the only one, unnamed":                 {old[:1], req{IfExists: true}, "a"},
		"another name":                          {single, req{Cluster: "blog"}, "BackupNotFound"},
		"after a trial":                         {trial, req{}, "SeveralClusters"},
		"a time after a trial":                  {trial, req{At: At(Day.Add(time.Hour))}, "SeveralClusters"},
		"by name":                               {trial, req{Cluster: "shop"}, "a"},
		"by namespace and name":                 {trial, req{Cluster: "web/trial"}, "b"},
		"another namespace":                     {trial, req{Cluster: "test/shop"}, "BackupNotFound"},
		"backup of another cluster":             {trial, req{Cluster: "b", Backup: "a/" + Day.Format(backup.NameLayout)}, "BackupNotFound"},
		"recovered, not selected":               {recovered, req{}, "SeveralClusters"},
		"recovered twice":                       {recovered, req{Cluster: "shop"}, "c"},
		"before the recovery":                   {recovered, req{Cluster: "shop", At: At(Day)}, "a"},
		"trial restore with the same name":      {drill, req{Cluster: "shop"}, "SeveralClusters"},
		"started empty":                         {reapplied, req{Cluster: "shop", IfExists: true}, "SeveralClusters"},
		"recovered to an earlier time":          {branched, req{Cluster: "shop"}, "c"},
		"a time in an abandoned branch":         {branched, req{Cluster: "shop", At: At(Day.Add(time.Hour))}, "b"},
		"recovered after starting empty":        {repaired, req{Cluster: "shop"}, "c"},
		"recovered after a drill":               {drilled, req{Cluster: "shop"}, "c"},
		"a time during a drill":                 {drilled, req{Cluster: "shop", At: At(Day.Add(time.Hour))}, "SeveralClusters"},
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
		"ID and time":                           {recovered, req{Cluster: "a", As: shop, At: At(Day), IfExists: true}, "a"},
		"ID and a successor's backup":           {recovered, req{Cluster: "a", Backup: "b/2026-12-20-040000", IfExists: true}, "b"},
		"two directories with one name":         {copied, req{Cluster: "data"}, "SeveralClusters"},
		"by host and directory":                 {copied, req{Cluster: "h:/a/data"}, "a"},
		"ID after a copy in another directory":  {copied, req{Cluster: "a", As: IdentityOf("h:/c/data")}, "a"},
		"ID after a recovery on another host":   {moved, req{Cluster: "a", As: IdentityOf("j:/data")}, "SeveralClusters"},
		"own name is that of a directory":       {copied[:1], ownName, "SeveralClusters"},
		"own name is that of a KVCluster":       {single, req{Cluster: "shop", As: IdentityOf("=shop"), IfExists: true}, "SeveralClusters"},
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
			switch found, _, err := backup.Find(t.Context(), SaveAll(t, test.backups...), test.request); {
			case err != nil:
				require.EqualValues(t, test.want, reasonOf(t, err), "%v", err)
			case found.None:
				require.Equal(t, none, test.want)
			default:
				require.Equal(t, test.want, found.Backup.ClusterID)
			}
		})
	}
	_, _, err := backup.Find(t.Context(), SaveAll(t, trial...), req{})
	require.ErrorContains(t, err, "b (web/trial, restored from a, 2 keys, restorable until 2026-12-20T04:00:00Z); a (web/shop, 2 keys, ")
}

func TestAClusterDoesNotStartEmptyBecauseItsBackupIsBroken(t *testing.T) {
	for _, lost := range []string{backup.ManifestFile, "0011223344556677/00001.state.zst"} {
		dir := t.TempDir()
		b := OpenDirBucket(t, dir)
		Save(t, b, ClusterA, "only", Day, 1)
		require.NoError(t, os.Remove(filepath.Join(dir, backup.Dir(ClusterA, "only"), lost)))
		for _, selector := range []string{"", "shop", ClusterA} {
			_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{IfExists: true, Cluster: selector})
			require.Error(t, err, "%s, %q", lost, selector)
		}
	}
}

func TestARestoreDoesNotFallBackToAReplacedCluster(t *testing.T) {
	shop, name := cluster.Identity{Namespace: "web", Name: "shop"}, Day.Add(time.Hour).Format(backup.NameLayout)
	for how, marker := range map[string]backup.StartMarker{"lost manifest": {Taken: At(Day.Add(time.Hour))}, "interrupted first backup": {}} {
		b := SaveAll(t, BackupSpec{"a", "shop", "", 0}, BackupSpec{"b", "shop", "a", 1})
		marker.Identity, marker.RestoredFrom = shop, "a"
		content, err := json.Marshal(marker)
		require.NoError(t, err)
		require.NoError(t, b.Create(t.Context(), backup.Dir("b", name)+backup.StartMarkerFile, content))
		require.NoError(t, b.Delete(t.Context(), backup.Dir("b", name)+backup.ManifestFile))
		require.NoError(t, b.Create(t.Context(), backup.LogName("b", "n1", Day.Add(time.Hour)), nil))
		for _, selector := range []string{"shop", "a"} {
			_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{Cluster: selector, As: shop, IfExists: true})
			accept := suggestedBy(t, err)
			accept.Cluster, accept.As, accept.IfExists = selector, shop, true
			found, _, err := backup.Find(t.Context(), b, accept)
			require.NoError(t, err, how)
			require.Equal(t, "a", found.Backup.ClusterID)
		}
	}
}

func TestEveryRestoredPartitionHasTheSettings(t *testing.T) {
	location, before := OpenDirBucket(t, t.TempDir()), []*store.Store{store.New(0), store.New(1)}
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
		h := NewCluster(t, OpenDirBucket(t, dir))
		m := h.BackUp("first")
		m.Identity, m.Spec, m.RestoredFrom = identity, `{"replicas":5}`, clusterB
		Resave(t, h.Location, m)
		h.ArchiveEntries(0, 1, 1)
		h.ArchiveEntries(1, 1, 1, set("a", "1"), Words("ringkv.split 2 0"))
		h.ArchiveEntries(2, 2, 4)
		cat, backups := h.List()
		require.NoError(t, cat.CompactLog(t.Context(), backups))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := OpenDirBucket(t, golden.Unpack(t, content))
		found, m, err := backup.Find(t.Context(), b, cluster.RestoreRequest{Cluster: "web/shop"})
		require.NoError(t, err)
		require.Equal(t, identity, found.Backup.Identity)
		require.JSONEq(t, `{"replicas":5}`, found.Spec)
		require.Equal(t, clusterB, m.RestoredFrom)
		s, err := backup.LoadSummary(t.Context(), b, ClusterA)
		require.NoError(t, err)
		require.Equal(t, backup.HourOf(At(Day)), s.Through())
		require.NotZero(t, s.Size(s.Through()))
		require.Equal(t, map[uint32]cluster.Millis{2: At(Second(2))}, s.Coverage().SplitAt)
		through, gap := s.Coverage().RestorableTo(m)
		require.Equal(t, At(Second(9)), through)
		require.False(t, gap)
	})
}
