package bloom

import "github.com/ringkv/ringkv/internal/kv/storage/wyhash"

// The seeds are fixed, because a filter moves between partitions and clusters without its items.
const blockSeed, bitsSeed = 0x626c6f636b, 0x62697473

// Hash determines the block and the bits of an item in every layer.
type Hash struct{ block, bits uint64 }

// HashOf returns the hash of an item.
func HashOf(item []byte) Hash {
	return Hash{wyhash.Sum64(item, blockSeed), wyhash.Sum64(item, bitsSeed)}
}
