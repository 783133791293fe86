package restore

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// IndexCatalogs collects the catalog that each database has in its home. The copies in other partitions do not count: they may lag, and
// they are ahead if a recovery point precedes a change in the home's log but not in theirs.
type IndexCatalogs [ring.Databases]command.IndexCatalog

// Add takes from the snapshot of a partition the catalogs of the databases whose home it is.
func (cs *IndexCatalogs) Add(snapshot *store.Extras, slots ring.Range) {
	shared := store.New(0)
	snapshot.CopySharedTo(shared)
	for database := range cs {
		if slots.Has(ring.Slot(ring.Anchor(database))) {
			cs[database] = command.IndexCatalogOf(shared, database)
		}
	}
}

// saveTo leaves a restored partition with only the catalogs whose home it is, and the running cluster makes the copies. Any others would
// depend on which partitions a node restores together, and so differ between replicas.
func (cs *IndexCatalogs) saveTo(s *store.Store, slots ring.Range) {
	for database, c := range cs {
		if !slots.Has(ring.Slot(ring.Anchor(database))) {
			c = nil
		}
		c.SaveTo(s, database)
	}
}
