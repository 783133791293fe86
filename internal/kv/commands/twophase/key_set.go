package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// keySetSpec confirms that a listing of database 0 is a snapshot, as RINGKV.CHECK does for values:
//
//	RINGKV.KEYSET lock pattern token
//
// lock is the key that locks the partition. The reply is a token: the revision, the number of keys, and 1 if a value is being staged. If a
// token is passed, the reply is a null array unless the set of matching keys has certainly stayed the same since then, and no transaction
// is about to change it.
var keySetSpec = fetchingSpec("ringkv.keyset", 4, command.KeySpec{Begin: 1}, runKeySet)

// KeySet returns the request for a token, which checks the earlier one unless that is nil. Its result is a bulk string, or Changed.
func KeySet(r *routing.Router, partition uint32, pattern, token []byte) Request {
	return request(partition, keySetSpec, nil, r.PartitionLockKey(partition), pattern, token)
}

func runKeySet(c *command.Context, args [][]byte, r *command.Reply) {
	if token := (decoder{rest: args[3]}); token.more() {
		revision, count := token.number(), int(token.number())
		if c.ShouldOffload(int(c.Store.Revision()-revision) + c.Store.MetadataCount(store.Transactions)) {
			return
		}
		if token.failed || awaitsFinish(c, args[2]) || keySetChanged(c.Store, args[2], revision, count) {
			r.NullArray()
			return
		}
	}
	staging := uint64(0)
	if c.Store.Staging.InUse() {
		staging = 1
	}
	r.Bulk(appendNumbers(nil, c.Store.Revision(), uint64(c.Store.Database(0).Keys), staging))
}

// IsStaging reports whether the reply to KeySet shows that the partition is receiving a large value.
func IsStaging(reply []byte) bool {
	token, _ := command.Text(reply)
	return len(token) > 0 && token[len(token)-1] == 1
}

func isListed(pattern, key []byte) bool {
	database, name := ring.ParseStoredKey(key)
	return database == 0 && (string(pattern) == "*" || command.GlobMatch(pattern, name))
}

// awaitsFinish reports whether a matching key is locked by a transaction that may already have committed in another partition.
func awaitsFinish(c *command.Context, pattern []byte) bool {
	for name, encoded := range c.Store.AllMetadata(store.Transactions) {
		lock, _ := command.ParseLock(encoded)
		if key := []byte(name); lock.Primary != c.Partition && (ring.IsWholePartitionKey(key) || isListed(pattern, key)) {
			return true
		}
	}
	return false
}

// keySetChanged reports whether a matching key may have been created or deleted since the database had count keys. The history does not
// tell creations from updates, but the count does.
func keySetChanged(st *store.Store, pattern []byte, revision uint64, count int) (changed bool) {
	matchWasSet := false
	complete := st.Feed.Changes(revision, func(c store.Change) bool {
		switch c.Kind {
		case store.ChangeSet:
			matchWasSet = matchWasSet || isListed(pattern, c.Key)
		case store.ChangeDelete, store.ChangeExpire:
			if changed = isListed(pattern, c.Key); ring.Database(c.Key) == 0 {
				count--
			}
		default:
			changed = true
		}
		return !changed
	})
	return changed || !complete || matchWasSet && st.Database(0).Keys != count
}
