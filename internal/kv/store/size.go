package store

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// sampleNodes is the number of nodes that SizeOf samples at each level of a tree.
const sampleNodes = 256

// SizeOf returns the size in bytes of a key and its value: the record, its index entry and its tree nodes. For a very
// large collection it extrapolates from a sample of the nodes. The caller must hold the read lock.
func (s *Store) SizeOf(key []byte, it Item) int64 { return s.sizeOf(key, it, sampleNodes) }

// ExactSizeOf is SizeOf without sampling, so removing elements never appears as growth.
func (s *Store) ExactSizeOf(key []byte, it Item) int64 { return s.sizeOf(key, it, math.MaxInt) }

func (s *Store) sizeOf(key []byte, it Item, sample int) int64 {
	if it.Kind == String {
		return int64(ItemBytes(key, it))
	}
	c := it.Collection()
	if it.Kind == SortedSet {
		it.Value = appendShort(nil, it.Value)
	}
	size := int64(ItemBytes(key, it))
	for _, root := range c.roots() {
		size += s.treeBytes(root, sample)
	}
	return size
}

func (s *Store) treeBytes(root tree.Root, sample int) (size int64) {
	level, nodes := []uint32{root.Node}, int64(1) // level is a sample of this level's nodes; nodes is their total
	for height := root.Height; ; height-- {
		var children []uint32
		bytes := int64(0)
		for _, id := range level {
			body := (*treeNodes)(s).Node(id)
			bytes += int64(len(body))
			if height > 0 {
				children = append(children, tree.Children(body)...)
			}
		}
		size += bytes * nodes / int64(len(level))
		if height == 0 {
			return size
		}
		nodes = nodes * int64(len(children)) / int64(len(level))
		level = children
		if step := len(children) / sample; step > 1 {
			level = nil
			for i := 0; i < len(children); i += step {
				level = append(level, children[i])
			}
		}
	}
}
