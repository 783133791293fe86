package restore

import (
	"fmt"
	"hash/maphash"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// hashShards is the number of slices for the hashes of keys, so that growing one of them needs little additional memory.
const hashShards = 256

// scanAndCount checks a snapshot, and returns its number of keys and its revision. Each call of read passes the snapshot to use. It
// needs only the memory for a hash of each key, so a full node can verify a backup, and a cache evicts nothing for it.
func scanAndCount(read func(use func(io.Reader) error) error) (keys, revision uint64, err error) {
	seed := maphash.MakeSeed()
	var hashes [hashShards][]uint64
	err = read(func(snapshot io.Reader) error {
		extras, err := store.ReadRecords(snapshot, func(r *store.Record) error {
			h := maphash.Bytes(seed, r.Key)
			keys, hashes[h%hashShards] = keys+1, append(hashes[h%hashShards], h)
			return r.Each(func([]byte) error { return nil })
		})
		if err == nil {
			revision = extras.Revision
		}
		return err
	})
	repeated := map[uint64]bool{}
	for _, shard := range hashes {
		slices.Sort(shard)
		for i := 1; i < len(shard); i++ {
			if shard[i] == shard[i-1] {
				repeated[shard[i]] = true
			}
		}
	}
	if err != nil || len(repeated) == 0 {
		return keys, revision, err
	}
	// Different keys can have the same hash, so compare the keys themselves.
	seen := map[string]bool{}
	return keys, revision, read(func(snapshot io.Reader) error {
		return store.EachRecord(snapshot, func(r *store.Record) error {
			if seen[string(r.Key)] {
				return fmt.Errorf("duplicate key: %w", store.ErrCorrupt)
			}
			if repeated[maphash.Bytes(seed, r.Key)] {
				seen[string(r.Key)] = true
			}
			return nil
		})
	})
}
