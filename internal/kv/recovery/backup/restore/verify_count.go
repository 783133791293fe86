package restore

import (
	"fmt"
	"hash/maphash"
	"io"
	"math/bits"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	hashBytes = 8
	// maxVerifyMemory applies to a node with a high memory limit, or none.
	maxVerifyMemory = 1 << 30
	// A pass has room for 1/hashSlack more than its share of the hashes, because their number varies.
	hashSlack = 32
	// maxSuspects is the number of repeated hashes whose keys one pass compares.
	maxSuspects = 1024
)

// VerifyMemory returns the memory with which a verification reads each snapshot only once.
func VerifyMemory(m *backup.Manifest) (bytes int64) {
	for _, p := range m.Partitions {
		bytes = max(bytes, hashBytes*int64(min(withSlack(p.Keys), maxVerifyMemory/hashBytes)))
	}
	return bytes
}

func withSlack(hashes uint64) uint64 { return hashes + hashes/hashSlack }

// snapshotSource passes a snapshot to use. It can be called several times.
type snapshotSource func(use func(io.Reader) error) error

// scanAndCount checks a snapshot, and returns its number of keys and its revision. It finds duplicate keys by their hashes. If the hashes
// of the expected keys exceed memory bytes, it reads the snapshot once for each range of hashes. It stops early if the snapshot has
// another number of keys.
func scanAndCount(read snapshotSource, expected uint64, memory int64) (keys, revision uint64, err error) {
	needed, capacity := withSlack(expected), uint64(max(memory/hashBytes, 1))
	passes := max((needed+capacity-1)/capacity, 1)
	seed, hashes := maphash.MakeSeed(), make([]uint64, 0, min(needed/passes, capacity))
	for pass := range passes {
		keys, hashes = 0, hashes[:0]
		err = read(func(snapshot io.Reader) error {
			extras, err := store.ReadKeys(snapshot, func(r *store.Record) error {
				keys++
				h := maphash.Bytes(seed, r.Key)
				owner, _ := bits.Mul64(h, passes)
				if owner == pass && keys <= expected {
					hashes = append(hashes, h)
				}
				return r.Each(func([]byte) error { return nil })
			})
			if err == nil {
				revision = extras.Revision
			}
			return err
		})
		if err != nil || keys != expected {
			return keys, revision, err
		}
		for suspects := range slices.Chunk(repeatedIn(hashes), maxSuspects) {
			if err := compareKeys(read, seed, suspects); err != nil {
				return keys, revision, err
			}
		}
	}
	return keys, revision, nil
}

// repeatedIn returns the hashes that occur more than once, sorted. It overwrites its argument.
func repeatedIn(hashes []uint64) []uint64 {
	slices.Sort(hashes)
	repeated := hashes[:0]
	for i := 1; i < len(hashes); i++ {
		if hashes[i] == hashes[i-1] {
			repeated = append(repeated, hashes[i])
		}
	}
	return slices.Compact(repeated)
}

// compareKeys returns an error if a key with one of the sorted hashes occurs twice. Different keys can have the same hash.
func compareKeys(read snapshotSource, seed maphash.Seed, hashes []uint64) error {
	seen := map[string]bool{}
	return read(func(snapshot io.Reader) error {
		_, err := store.ReadKeys(snapshot, func(r *store.Record) error {
			if seen[string(r.Key)] {
				return fmt.Errorf("duplicate key: %w", store.ErrCorrupt)
			}
			if _, ok := slices.BinarySearch(hashes, maphash.Bytes(seed, r.Key)); ok {
				seen[string(r.Key)] = true
			}
			return nil
		})
		return err
	})
}
