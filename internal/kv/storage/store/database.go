package store

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// databases holds the key counts of the single-partition databases, by number. A key's name encodes its database; see
// ring.Layout. All remaining keys belong to database 0, if that database is sharded.
type databases [ring.Databases]DatabaseKeys

// DatabaseKeys counts the keys of a database, and how many have an expiry time. Both counts include expired
// keys until they are deleted.
type DatabaseKeys struct {
	Keys int
	expirySum
}

// Expiring returns the number of keys with an expiry time and the mean of those times, in Unix milliseconds.
func (d *DatabaseKeys) Expiring() (keys int, mean int64) { return d.count, d.mean() }

// ExpiringHashes returns the number of hashes that have fields with an expiry time.
func (d *DatabaseKeys) ExpiringHashes() int { return d.hashes }

// Database returns the key counts of a database. The caller must hold the read lock.
func (tb *table) Database(number int) DatabaseKeys {
	if number > 0 {
		return tb.databases[number%ring.Databases]
	}
	rest := DatabaseKeys{Keys: tb.Len(), expirySum: tb.expiry.expirySum}
	for i := 1; i < len(tb.databases); i++ {
		rest.Keys -= tb.databases[i].Keys
		rest.subtract(&tb.databases[i].expirySum)
	}
	return rest
}

// of returns the counts for a key of a single-partition database.
func (d *databases) of(key []byte) *DatabaseKeys { return &d[ring.Database(key)%ring.Databases] }

// recordSet updates the counts for a key that is being set. old is nil for a new key.
func (d *databases) recordSet(key []byte, old record, expireAt int64) {
	counts := d.of(key)
	if old == nil {
		counts.Keys++
	} else {
		counts.remove(old.expireAt())
	}
	counts.add(expireAt)
}

// recordDelete updates the counts for a key that is being deleted.
func (d *databases) recordDelete(key []byte, expireAt int64) {
	counts := d.of(key)
	counts.Keys--
	counts.remove(expireAt)
}

const (
	// clearBatchKeys is how many keys ClearDatabase scans at a time.
	clearBatchKeys = 1000
	// maxPreservedBytes is how much data of other databases ClearDatabase will copy.
	maxPreservedBytes = 64 << 20
)

// ClearDatabase removes all keys of a database. It takes constant time if the store has no other keys. Otherwise it
// either deletes the database's keys or clears the store and restores the others, whichever touches fewer keys. The
// caller must hold the write lock.
func (s *Store) ClearDatabase(number int) {
	keys := s.Database(number).Keys
	switch {
	case keys == 0:
		return
	case s.Staging.InUse(): // Clear would discard their tree nodes
	case keys == s.Len():
		s.Clear()
		return
	case s.Len()-keys < keys && s.clearAndRestoreOthers(number):
		return
	}
	s.revision++
	s.recordChange(ChangeClear, String, ring.Anchor(number), nil, 0)
	for more := true; more; {
		more = s.removeKeysOf(number) > 0 // compaction may move keys to chunks that a pass has left behind
	}
}

// removeKeysOf removes keys of a database in one pass over the chunks that can have them, and returns their number.
func (s *Store) removeKeysOf(number int) (removed int) {
	slots := ring.AllSlots
	if number > 0 {
		slot := int(ring.Slot(ring.Anchor(number)))
		slots = ring.Range{First: slot, End: slot + 1}
	}
	var names tree.Elements
	for n := len(s.arena.chunks) - 1; n > 0 && s.Database(number).Keys > 0; n-- { // a small database is more likely to be recent
		c := &s.arena.chunks[n]
		if c.isOutside(slots) {
			continue
		}
		names = names[:0]
		for r := record(c.data); len(r) > 0; r = r[r.size():] {
			if ring.Database(r.key()) == number && !s.splitLeftovers.has(r.key()) {
				names = tree.AppendElement(names, r.key())
			}
		}
		for offset := 0; offset < len(names); {
			var name []byte
			name, offset = names.At(offset)
			hash := wyhash.Sum64(name, s.seed)
			segment, i, r := s.find(name, hash)
			if r != nil { // otherwise the chunk had a dead record
				s.remove(segment, i, r, hash, false)
				removed++
			}
		}
	}
	return removed
}

// clearAndRestoreOthers copies the keys of other databases, clears the store, and restores them. If they are too large,
// it does nothing and returns false.
func (s *Store) clearAndRestoreOthers(number int) bool {
	var others []storedItem
	size := 0
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor = s.Scan(cursor, clearBatchKeys, func(key []byte, it Item) bool {
			if ring.Database(key) == number {
				return true
			}
			if size += len(key) + it.Len(); size > maxPreservedBytes || it.HasTrees() {
				size = maxPreservedBytes + 1
				return false
			}
			if it.IsCold() {
				_, _, r := s.lookup(key)
				it.Kind, it.Value = r.storedKind(), r.storedValue()
			}
			it.Value = bytes.Clone(it.Value)
			others = append(others, storedItem{it, bytes.Clone(key)})
			return true
		})
		if size > maxPreservedBytes {
			return false
		}
	}
	s.clear(ring.Anchor(number))
	for _, o := range others {
		s.set(o.key, o.Value, o.Kind, o.ExpireAt, o.Version, false)
	}
	return true
}
