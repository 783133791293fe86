package store

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// sampleNodes is the number of nodes that SizeOf samples at each level of a tree. fewNodes is that number for rough estimates.
const sampleNodes, fewNodes = 256, 16

// SizeOf returns the size in bytes of a key and its value: the record, its index entry and its tree nodes. For a very
// large collection it extrapolates from a sample of the nodes. The caller must hold the read lock.
func (tb *table) SizeOf(key []byte, it Item) int64 { return tb.sizeOf(key, it, sampleNodes, false) }

// ResidentSizeOf is like SizeOf, but counts only the stubs of what is cold.
func (tb *table) ResidentSizeOf(key []byte, it Item) int64 {
	return tb.sizeOf(key, it, sampleNodes, true)
}

// ColdBytesOf roughly estimates how much of count elements of a large collection is in files. The caller must hold the read lock.
func (s *Store) ColdBytesOf(key []byte, count int64) int64 {
	it, ok := s.Head(key)
	if !ok || !it.HasTrees() {
		return 0
	}
	root := it.Collection().Trees[0]
	cold := max(s.treeBytes(root, fewNodes, false)-s.treeBytes(root, fewNodes, true), 0)
	return int64(float64(cold) * min(float64(count)/float64(max(root.Count, 1)), 1))
}

// RoughSizeOf is like SizeOf, but its sample is so small that it takes about as long as finding an element.
func (s *Store) RoughSizeOf(key []byte, it Item) int64 { return s.sizeOf(key, it, fewNodes, false) }

// ExactSizeOf is SizeOf without sampling, so removing elements never appears as growth.
func (s *Store) ExactSizeOf(key []byte, it Item) int64 { return s.sizeOf(key, it, math.MaxInt, false) }

// LogicalSizeOf is like SizeOf, but samples elements instead of tree nodes. Replicas divide the same elements into different
// nodes, so only this estimate may affect the outcome of a write.
func (s *Store) LogicalSizeOf(key []byte, it Item) int64 {
	const sampleElements = 64
	size := int64(ItemBytes(key, it))
	if it.Kind == String {
		return size
	}
	c := it.Collection()
	for i, root := range c.roots() {
		t, count := s.Tree(key, it.Kind, i, root), int64(root.Count)
		n, bytes := min(count, sampleElements), int64(0)
		for k := range n {
			t.Each(uint32(k*count/n), func(element []byte) bool {
				bytes += int64(tree.ElementSize(len(element)))
				return false
			})
		}
		size += bytes * count / max(n, 1)
	}
	return size
}

func (tb *table) sizeOf(key []byte, it Item, sample int, resident bool) int64 {
	if it.IsCold() && resident {
		it.coldLength = valuefile.RefBytes
	}
	if it.Kind == String || it.IsCold() {
		return int64(ItemBytes(key, it))
	}
	c := it.Collection()
	if it.Kind == SortedSet {
		it.Value = appendShort(nil, it.Value)
	}
	size := int64(ItemBytes(key, it))
	for _, root := range c.roots() {
		size += tb.treeBytes(root, sample, resident)
	}
	return size
}

func (tb *table) treeBytes(root tree.Root, sample int, resident bool) (size int64) {
	level, nodes := []uint32{root.Node}, int64(1) // level is a sample of this level's nodes; nodes is their total
	for height := root.Height; ; height-- {
		bytes, children := int64(0), 0
		for _, id := range level {
			if tb.partial != nil {
				tb.partial.resolve(id)
			}
			body := (*treeNodes)(tb).Node(id)
			if bytes += int64(len(body)); !resident {
				bytes += coldLength(body)
			} else if isLeafStub(body) {
				bytes += leafStubBytes
			}
			if height > 0 {
				children += tree.NumChildren(body)
			}
		}
		size += bytes * nodes / int64(len(level))
		if height == 0 {
			return size
		}
		nodes = nodes * int64(children) / int64(len(level))
		level = tb.sampleChildren(level, children, sample)
	}
}

// sampleChildren returns evenly spaced children of inner nodes, which have total children. It returns at least n, or all.
func (tb *table) sampleChildren(parents []uint32, total, n int) []uint32 {
	step, i := max(total/n, 1), 0
	sample := make([]uint32, 0, total/step+1)
	for _, id := range parents {
		body := (*treeNodes)(tb).Node(id)
		for ; i < tree.NumChildren(body); i += step {
			sample = append(sample, tree.Child(body, i))
		}
		i -= tree.NumChildren(body)
	}
	return sample
}
