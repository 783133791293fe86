package store

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// A tree that is ordered by hash normally uses the seed of its store. When a store absorbs one with another seed, the absorbed trees keep
// theirs. Sorting them again would pause the partition, read its cold leaves, and make HSCAN miss elements. They lose it only when a
// transaction moves them to another partition.
//
// Such a seed is encoded after a byte that describes the tree, which then has ownSeedFlag. That needs formats.Ranges.
const ownSeedFlag, ownSeedBytes = 0x80, 8

// appendWithSeed appends a byte, and the seed if it is set.
func appendWithSeed(dst []byte, b uint8, seed tree.OwnSeed) []byte {
	if !seed.IsSet {
		return append(dst, b)
	}
	return binary.LittleEndian.AppendUint64(append(dst, b|ownSeedFlag), seed.Value)
}

// readWithSeed undoes appendWithSeed for a byte that has been read.
func (in *snapshotReader) readWithSeed(b uint8) (uint8, tree.OwnSeed, error) {
	if b&ownSeedFlag == 0 {
		return b, tree.OwnSeed{}, nil
	}
	value, err := in.next(ownSeedBytes)
	if err != nil {
		return 0, tree.OwnSeed{}, err
	}
	return b &^ ownSeedFlag, tree.OwnSeed{Value: binary.LittleEndian.Uint64(value), IsSet: true}, nil
}

// keepOrder makes tree n of a collection from a store with the given seed valid in this one.
func (s *Store) keepOrder(root *tree.Root, kind Kind, n int, from uint64) {
	if seed := root.Seed.Or(from); layouts[kind].orders[n].By == tree.ByHash && seed != s.seed {
		root.Seed = tree.OwnSeed{Value: seed, IsSet: true}
	} else {
		root.Seed = tree.OwnSeed{}
	}
}
