package backup_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The copies are missing, behind or ahead. Whichever partitions are restored together, they get only the catalogs of the homes.
func TestRestoreKeepsTheCatalogsOfTheHomes(t *testing.T) {
	behind := command.IndexCatalog{}.Next([]byte("behind"))
	home := func(database int) command.IndexCatalog { return behind.Next(fmt.Append(nil, database)) }
	location, before := OpenDirBucket(t, t.TempDir()), make([]*store.Store, 4)
	for i, slots := range ring.NewSlotMap(len(before), ring.History{}).Ranges {
		before[i] = store.New(uint64(i))
		for database := range ring.Databases {
			c := []command.IndexCatalog{nil, behind, home(database).Next([]byte("ahead"))}[(i+database)%3]
			if IsHome(slots, database) {
				c = home(database)
			}
			c.SaveTo(before[i], database)
		}
	}
	saveStores(t, location, before, ring.Spread)
	for _, partitions := range []int{1, 2, 4, 16} {
		for _, layout := range []ring.Layout{ring.Spread, ring.Whole} {
			first := initialMap("new", partitions)
			first.Databases = layout
			stores, err := loadAll(t, location, first)
			require.NoError(t, err)
			for i, p := range first.SlotMap().InOrder() {
				for database := range ring.Databases {
					var want command.IndexCatalog
					if IsHome(first.SlotMap().Ranges[p], database) {
						want = home(database)
					}
					require.Equal(t, want, command.IndexCatalogOf(stores[i], database), "partition %d of %d, %q", p, partitions, layout)
				}
			}
		}
	}
}

// The home of a database has split off since the backup, and the parent's copy lags.
func TestRestoreFollowsTheHomeOfACatalog(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	_, upper := ring.NewSlotMap(2, ring.History{}).Ranges[1].Halves()
	database := 0
	for ; !IsHome(upper, database); database++ {
		require.Less(t, database, ring.Databases)
	}
	first := command.IndexCatalog{}.Next([]byte("first"))
	h.ArchiveEntries(0, 1, 1)
	h.ArchiveEntries(1, 1, 1, command.Split(command.SplitRequest{Into: 2}), set("a", "1"), indexes.Copy(database, first).Args)
	h.ArchiveEntries(2, 2, 2, indexes.Change(2, database, nil, []byte("first")).Args, indexes.Change(2, database, nil, []byte("refused")).Args,
		indexes.Change(2, database, first, []byte("second")).Args, [][]byte{[]byte("FLUSHALL")})
	for target, want := range map[int]string{1: "", 2: "first", 3: "first", 4: "second", 5: ""} {
		past, err := restore.At(t.Context(), h.Location, At(Second(target)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		s, err := past.Store(t.Context(), 1)
		require.NoError(t, err)
		require.Equal(t, want, string(command.IndexCatalogOf(s, database).Content()), "after %d seconds", target)
	}
}

// The archives have these indexes since generation 28. Each has the alias "alias".
const (
	goldenHashIndex = "hashes PREFIX 1 hash SCORE 0.5 STOPWORDS 1 stop SCHEMA f TEXT WEIGHT 2 NOSTEM SORTABLE UNF " +
		"g TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY INDEXMISSING WITHSUFFIXTRIE p GEO NOINDEX " +
		"v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 4"
	goldenDocumentIndex = "documents ON JSON SCHEMA $.n AS n NUMERIC"
)

// requireGoldenIndexes checks the catalogs of a partition, if its generation has any.
func requireGoldenIndexes(t *testing.T, s *store.Store) {
	if s.MetadataCount(store.Indexes) == 0 {
		return
	}
	for database, want := range []string{goldenHashIndex, goldenDocumentIndex} {
		c, err := schema.DecodeCatalog(command.IndexCatalogOf(s, database).Content(), schema.Catalog{})
		require.NoError(t, err)
		require.Equal(t, bytes.Fields([]byte(want)), c.Lookup("alias").Arguments())
	}
	require.Len(t, command.IndexCatalogOf(s, 2), command.IndexCatalogTagBytes, "a flushed catalog")
}
