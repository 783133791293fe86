package mixed

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/ring"
)

// orderAcrossPartitions is whether ringkv guarantees pipeline order between any two commands, as Redis does. Currently
// it does so only if all keys of both commands are in one partition, or if they declare the same key and one of them
// writes.
const orderAcrossPartitions = false

// Rules are the guarantees of the system under test. The zero value holds for any ringkv cluster.
type Rules struct {
	// Partition returns the partition of a key at the end of the run. Partitions only split, so keys that share a
	// partition then have always shared one. If nil, only keys in the same slot are known to share a partition.
	Partition func(key string) uint32
	// ExpiryIsFinal forbids a key from reappearing after an operation has seen it expired. This cannot hold if node
	// clocks differ and each partition of a transaction evaluates expiry at its own time.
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
