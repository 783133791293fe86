package store

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// lookedAt is how many nodes of each level of a tree SizeOf looks at.
const lookedAt = 256

// SizeOf returns the bytes that a key and what it holds take: the record, its entry in the index and the
// nodes with its elements. Of a very large collection it looks at some nodes and takes the others to be like
// them. It needs the lock for reading.
func (s *Store) SizeOf(key []byte, it Item) int64 { return s.sizeOf(key, it, lookedAt) }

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
	level, nodes := []uint32{root.Node}, int64(1) // nodes is how many the level has, level some of them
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
