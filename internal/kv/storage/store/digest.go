package store

import (
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Digest reads a snapshot and returns a hash of what clients can observe in it: the revision, the keys with their values, versions
// and expiry times, the users, and the metadata that a restore keeps. Unlike Store.Hash, it needs no lock and little memory.
func Digest(snapshot io.Reader) (uint64, error) {
	in, err := openSnapshot(snapshot)
	if err != nil {
		return 0, err
	}
	if _, err := in.next(8 * int(in.tombstoneCount)); err != nil {
		return 0, err
	}
	sum := wyhash.Mix(in.revision^wyhash.K0, wyhash.K1)
	err = in.eachItem(func(it *storedItem) error {
		h, err := in.digestItem(it)
		sum += h
		return err
	})
	extras, shared := &Extras{}, New(0)
	if err == nil {
		err = in.readRest(extras)
	}
	extras.CopySharedTo(shared)
	return sum + extras.users.hash() + shared.metadata.hash(), err
}

// digestItem hashes a key independently of how its elements are divided into blocks.
func (in *snapshotReader) digestItem(it *storedItem) (uint64, error) {
	h := wyhash.Sum64(it.key, wyhash.Mix(it.Version^wyhash.K0, uint64(it.ExpireAt)^wyhash.K1)+uint64(it.Kind))
	if it.Kind == String {
		return wyhash.Sum64(it.Value, h), nil
	}
	c := it.Collection()
	h = wyhash.Sum64(c.Packed, h+uint64(c.TypeFlags))
	for range c.roots() {
		err := in.eachBlock(func(block tree.Elements) error {
			if !tree.ValidElements(block) {
				return fmt.Errorf("malformed elements: %w", ErrCorrupt)
			}
			return eachElement(block, func(element []byte) error {
				h = wyhash.Sum64(element, h)
				return nil
			})
		})
		if err != nil {
			return 0, err
		}
	}
	return h, nil
}
