package httpapi

import (
	"cmp"
	"net/http"
	"strconv"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Clients name a key relative to its database. Internally, this package uses the storage key, which encodes the
// database and determines the partition. Permissions and responses use the client's name for the key; see userKey.

// storageKey returns the storage key for a key in the given database.
func (s *service) storageKey(database uint32, key []byte) ([]byte, *connect.Error) {
	if database == 0 {
		if layout := s.backend.Layout(); layout != ring.Spread {
			key = layout.AppendStoredKey(nil, 0, key)
		}
		return key, nil
	}
	if database >= ring.Databases {
		return nil, noDatabase(strconv.FormatUint(uint64(database), 10))
	}
	return ring.Whole.AppendStoredKey(nil, int(database), key), nil
}

// storagePrefix is like storageKey for a key prefix, whose keys may be in any key group.
func (s *service) storagePrefix(database uint32, prefix []byte) ([]byte, *connect.Error) {
	stored, err := s.storageKey(database, prefix)
	return ring.WithoutGroup(stored), err
}

func noDatabase(number string) *connect.Error {
	return invalid("database %s does not exist: use 0 to %d", number, ring.Databases-1)
}

// userKey returns the name that clients use for a storage key.
func userKey(stored []byte) []byte {
	_, name := ring.ParseStoredKey(stored)
	return name
}

// splitKey returns the database of a storage key, and the name that clients use for the key.
func splitKey(stored []byte) (database uint32, name string) {
	return uint32(ring.Database(stored)), string(userKey(stored))
}

// databaseOf returns the database of an operation, which defaults to that of its batch.
func databaseOf(o *kvv1.Operation, batch uint32) uint32 {
	return cmp.Or(o.GetGet().GetDatabase(), o.GetPut().GetDatabase(), o.GetDelete().GetDatabase(), o.GetIncrement().GetDatabase(), batch)
}

// databaseParameter is the query parameter that selects the database of a REST request.
const databaseParameter = "db"

func parseDatabase(r *http.Request) (uint32, *connect.Error) {
	query := r.URL.Query()
	if !query.Has(databaseParameter) {
		return 0, nil
	}
	number, err := strconv.ParseUint(query.Get(databaseParameter), 10, 32)
	if err != nil {
		return 0, noDatabase(strconv.Quote(query.Get(databaseParameter)))
	}
	return uint32(number), nil
}
