package store

// MetadataKind describes one kind of replicated state other than keys, and where it goes when data moves. Snapshots contain
// every kind.
type MetadataKind struct {
	// Name identifies the kind in messages.
	Name string
	// Namespace holds the entries; see Store.Metadata. It is 0 for a kind that has a snapshot section of its own.
	Namespace Namespace
	// Inherited is set if the child of a split gets a copy. Other kinds stay with the parent.
	Inherited bool
	// Restored is set if a cluster that is restored from a backup has it.
	Restored bool
	// Exported is set if dumps and RDB files contain it, and so restore-keys and imports carry it too.
	Exported bool

	count func(*Store) int // for a kind without a Namespace
}

// MetadataKinds lists everything that a cluster stores besides keys. TestEveryPathCarriesEverything in test/local checks each row
// against the ways into and out of a cluster.
var MetadataKinds = []MetadataKind{
	{Name: "users", Restored: true, count: func(s *Store) int { return int(min(s.users.revision, 1)) }}, // one list, in partition 0
	{Name: "settings", Namespace: Settings, Inherited: true, Restored: true},
	{Name: "function libraries", Namespace: Libraries, Inherited: true, Restored: true, Exported: true},
	{Name: "search indexes", Namespace: Indexes, Inherited: true, Restored: true, Exported: true},
	{Name: "loaded scripts", Namespace: Scripts, Inherited: true, Restored: true},
	{Name: "evaluated scripts", Namespace: EvalScripts, Inherited: true}, // a cache
	// Idempotency records cannot be attributed to keys, so they cannot be distributed over other partitions.
	{Name: "idempotency records", Inherited: true, count: func(s *Store) int { return s.requests.ids.count + s.requests.long.count }},
	// A restore resolves the transactions that were in flight.
	{Name: "transaction locks", Namespace: Transactions},
	{Name: "commit records", Namespace: CommitRecords},
	{Name: "borrowed times", Namespace: BorrowedTimes, Inherited: true},
	{Name: "standby replication", Namespace: Replication, Inherited: true},
}

// Count returns the number of entries of this kind in a store. The caller must hold the read lock.
func (k *MetadataKind) Count(s *Store) int {
	if k.Namespace == 0 {
		return k.count(s)
	}
	return s.MetadataCount(k.Namespace)
}

// copyFrom copies the namespaces of the selected kinds, except those that already have entries.
func (md *metadata) copyFrom(from *metadata, selected func(MetadataKind) bool) {
	for _, k := range MetadataKinds {
		if !selected(k) || len(md.namespaces[k.Namespace]) > 0 {
			continue
		}
		for name, value := range from.namespaces[k.Namespace] {
			md.put(k.Namespace, name, value)
		}
	}
}
