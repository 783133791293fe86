package tree

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// These functions let a caller keep the bodies of leaves elsewhere. None of them reads a leaf through Nodes.

// Leaf describes a leaf by what its parent knows.
type Leaf struct {
	ID, Count uint32
	// Separator is above the keys of all earlier leaves, and not above any key of this one. The first leaf has none, nor has any
	// leaf of an unordered tree.
	Separator []byte
}

// EachLeafNode calls f for each leaf, in order.
func (t *Tree) EachLeafNode(f func(Leaf)) {
	t.EachLeafNodeFrom(0, func(l Leaf) bool {
		f(l)
		return true
	})
}

// EachLeafNodeFrom is like EachLeafNode, but skips the leaves that end before the element at rank, and stops when f returns false.
func (t *Tree) EachLeafNodeFrom(rank uint32, f func(Leaf) bool) {
	if t.Node != 0 && (rank == 0 || rank < t.Count) {
		t.eachLeafUnder(Leaf{ID: t.Node, Count: t.Count}, t.Height, rank, f)
	}
}

func (t *Tree) eachLeafUnder(node Leaf, height uint8, rank uint32, f func(Leaf) bool) (more bool) {
	if height == 0 {
		return f(node)
	}
	n := inner(t.Nodes.Node(node.ID))
	for i := range n.len() {
		below := Leaf{ID: n.child(i), Count: n.count(i), Separator: node.Separator}
		if rank > 0 && rank >= below.Count {
			rank -= below.Count
			continue
		}
		if i > 0 && t.isSorted() {
			below.Separator = n.key(i)
		}
		if !t.eachLeafUnder(below, height-1, rank, f) {
			return false
		}
		rank = 0
	}
	return true
}

// builtChildren is the number of children that a Builder gives an inner node, which leaves room for insertions.
const builtChildren = maxChildren * 7 / 8

// Builder builds the inner nodes of a tree, given its leaves in order.
type Builder struct {
	// Tree is the tree to build. It must be empty.
	Tree   *Tree
	levels [][]child // the nodes that have no parent yet, by height
}

// Add adds the next leaf.
func (b *Builder) Add(l Leaf) {
	b.add(0, child{id: l.ID, count: l.Count, key: bytes.Clone(l.Separator)})
}

func (b *Builder) add(height int, c child) {
	if height == len(b.levels) {
		b.levels = append(b.levels, nil)
	}
	if len(b.levels[height]) == builtChildren {
		b.addParent(height)
	}
	b.levels[height] = append(b.levels[height], c)
}

func (b *Builder) addParent(height int) {
	n := decodedInner{children: b.levels[height], keyed: b.Tree.isSorted()}
	b.levels[height] = n.children[:0]
	b.add(height+1, child{id: b.Tree.Nodes.New(n.encode(), true), count: n.sum(), key: n.children[0].key})
}

// Finish sets the tree's root.
func (b *Builder) Finish() {
	for height := 0; height < len(b.levels); height++ {
		if level := b.levels[height]; height == len(b.levels)-1 && len(level) == 1 {
			b.Tree.Root = Root{Node: level[0].id, Count: level[0].count, Height: uint8(height), Seed: b.Tree.Seed}
			return
		}
		b.addParent(height)
	}
}

// LeafLen returns the number of elements in the body of a leaf.
func LeafLen(body []byte) int { return leaf(body).len() }

// ValidLeaf reports whether untrusted bytes are the body of a leaf with at least one element.
func ValidLeaf(body []byte) bool {
	l := leaf(body)
	if len(l) < leafHeader || l.len() == 0 {
		return false
	}
	size := int64(leafHeader + l.len()*lengthWidth(l.lengthFormat()))
	if size > int64(len(l)) {
		return false
	}
	for i := range l.len() {
		size += int64(l.length(i))
	}
	return size == int64(len(l))
}

// PlaceholderLeaf returns a leaf of count short elements, all zeros, that is no larger than about size bytes.
func PlaceholderLeaf(count, size int) []byte {
	const longest = 24
	length := min(max((size-leafHeader)/count, 1), longest)
	body := make([]byte, leafHeader+count*length)
	binary.LittleEndian.PutUint16(body, uint16(count))
	binary.LittleEndian.PutUint16(body[2:], uint16(length))
	return body
}

// Neighbors returns the children of an inner node that are at most distance positions from the given one, which it includes. It
// returns nil if that is not a child.
func Neighbors(parent []byte, id uint32, distance int) []uint32 {
	children := Children(parent)
	i := slices.Index(children, id)
	if i < 0 {
		return nil
	}
	return children[max(i-distance, 0):min(i+distance+1, len(children))]
}
