package keys

import (
	"math/rand/v2"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// randomTries is the number of random store positions that RANDOMKEY probes before it falls back to a scan. If 1% of
// positions hold a live key, all probes fail with probability 10^-17. The scan favors keys that follow a gap, but that
// bias only matters when nearly all keys have expired or were just deleted.
const randomTries = 4096

// RANDOMKEY. If the database spans partitions, each replies with its key count and one key, and MergeRandom weights the
// keys by those counts. The count includes expired keys that are not yet deleted.
func randomKey(c *command.Context, _ [][]byte, r *command.Reply) {
	key, found := anyKey(c)
	if c.Partitions > 1 && !c.SinglePartition {
		r.Array(2)
		r.Int(int64(c.Store.Database(c.Database).Keys))
	}
	if !found {
		r.Null()
		return
	}
	r.Key(key)
}

// anyKey returns a key of the database that has not expired, if there is one.
func anyKey(c *command.Context) (key []byte, found bool) {
	if c.Store.Database(c.Database).Keys == 0 {
		return nil, false
	}
	positions, tries, scan := c.Store.Positions(), randomTries, c.Store.Scan
	if c.IsLoggedScript() { // positions differ between replicas
		tries, scan = 0, c.Store.ScanInOrder
	}
	for range tries {
		if key, it, ok := c.Store.At(rand.Uint64N(positions)); ok && !it.Expired(c.Now) && ring.Database(key) == c.Database {
			return key, true
		}
	}
	if c.ShouldOffload(c.Store.Len()) {
		return nil, false
	}
	take := func(k []byte, it store.Item) bool {
		if !it.Expired(c.Now) && ring.Database(k) == c.Database {
			key, found = k, true
		}
		return !found
	}
	for _, from := range []uint64{c.Choice() % store.CursorEnd, 0} { // scan to the end, then wrap around
		for cursor := from; !found; {
			if cursor = scan(cursor, 1024, take); cursor == 0 {
				break
			}
		}
	}
	return key, found
}
