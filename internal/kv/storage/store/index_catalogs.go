package store

import "github.com/ringkv/ringkv/internal/kv/cluster/ring"

// IndexCatalogName returns the name of a database's entry in Indexes. Only the entry in the store with the slot of the database's
// ring.Anchor counts. The others are copies, which may differ.
func IndexCatalogName(database int) string { return string(rune(database)) }

// AdoptIndexCatalogs replaces the entries in Indexes that belong to the slots of another store by that store's. The caller must hold the
// write lock.
func (s *Store) AdoptIndexCatalogs(from *Store, slots ring.Range) {
	for database := range ring.Databases {
		if name := IndexCatalogName(database); slots.Has(ring.Slot(ring.Anchor(database))) {
			s.metadata.put(Indexes, name, from.Metadata(Indexes, name))
		}
	}
}
