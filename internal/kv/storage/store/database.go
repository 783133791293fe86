package store

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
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
	// clearBatchKeys is how many keys ClearDatabase scans before it deletes the matches.
	clearBatchKeys = 1000
	// maxPreservedBytes is how much data of other databases ClearDatabase will copy.
	maxPreservedBytes = 64 << 20
)

// ClearDatabase removes all keys of a database. It takes constant time if the store has no other keys. Otherwise it
// scans all keys, and either deletes the database's keys or clears the store and restores the others, whichever touches
// fewer keys. The caller must hold the write lock.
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
	var names []byte
	var ends []int
	for cursor := uint64(0); ; {
		names, ends = names[:0], ends[:0]
		cursor = s.Scan(cursor, clearBatchKeys, func(key []byte, _ Item) bool {
			if ring.Database(key) == number {
				names = append(names, key...)
				ends = append(ends, len(names))
			}
			return true
		})
		from := 0
		for _, end := range ends {
			hash := wyhash.Sum64(names[from:end], s.seed)
			n, i, r := s.find(names[from:end], hash)
			s.remove(n, i, r, hash, false)
			from = end
		}
		if cursor == 0 {
			return
		}
	}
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
