package changefeed

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// AllDatabases is a value of Filter.Database.
const AllDatabases = -1

// Filter selects keys. The zero value selects all keys of database 0.
type Filter struct {
	Database int
	// Name is the prefix of the keys, or the only key if Exact is set.
	Name  []byte
	Exact bool
}

// matches reports whether a change affects a selected key.
func (f *Filter) matches(kind store.ChangeKind, stored []byte) bool {
	database, name := ring.ParseStoredKey(stored)
	inDatabase := f.Database == AllDatabases || f.Database == database
	switch {
	case kind.MovesKeys():
		return false
	case kind == store.ChangeClear: // the key identifies a database; empty means all databases
		return inDatabase || len(stored) == 0
	case f.Exact:
		return inDatabase && bytes.Equal(name, f.Name)
	}
	return inDatabase && bytes.HasPrefix(name, f.Name)
}

// mayMatchIn reports whether a partition with the given slots can hold selected keys.
func (f *Filter) mayMatchIn(slots ring.Range, layout ring.Layout) bool {
	if f.Database == AllDatabases || !f.Exact && !layout.IsSinglePartition(f.Database) {
		return true
	}
	return slots.Has(ring.Slot(layout.AppendStoredKey(nil, f.Database, f.Name)))
}
