package mixed

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/ring"
)

// orderAcrossPartitions says whether ringkv promises the order of a pipeline between all its commands, as Redis does.
// So far it does when all keys of two commands are in one partition, and when they declare the same key and one of
// them writes.
const orderAcrossPartitions = false

// Rules say what the system under test promises. The zero value fits any ringkv cluster.
type Rules struct {
	// Partition returns the partition of a key at the end of the run. Partitions only split, so keys that are together
	// then have always been. If nil, only keys of one slot are known to be together.
	Partition func(key string) uint32
	// ExpiryIsFinal forbids that a key which one operation saw expired is there for a later one. It cannot hold where
	// the clocks of nodes differ, and the partitions of a transaction each judge expiry at their own time.
	ExpiryIsFinal bool
}

// ordered reports whether b must take effect after a, which precedes it in a pipeline.
func (r Rules) ordered(a, b *operation) bool {
	keys := slices.Concat(a.keys(), b.keys())
	onePartition := !slices.ContainsFunc(keys, func(key string) bool { return r.partition(key) != r.partition(keys[0]) })
	sameKey := slices.ContainsFunc(a.declaredKeys(), func(key string) bool { return slices.Contains(b.declaredKeys(), key) })
	return orderAcrossPartitions || onePartition || sameKey && (a.writes() || b.writes())
}

func (r Rules) partition(key string) uint32 {
	if r.Partition == nil {
		return uint32(ring.Slot([]byte(key)))
	}
	return r.Partition(key)
}
