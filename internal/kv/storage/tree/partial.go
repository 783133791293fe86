package tree

import "encoding/binary"

// These functions let a caller copy a tree one node at a time.

// NodeAt returns the body of the node at the given height that holds exactly count elements, starting at rank. It returns false if
// the elements are divided among nodes in another way.
func (t *Tree) NodeAt(height uint8, rank, count uint32) ([]byte, bool) {
	if height > t.Height || rank >= t.Count {
		return nil, false
	}
	id, below := t.Node, t.Count
	for range t.Height - height {
		n := inner(t.Nodes.Node(id))
		i, rest := n.childAtRank(rank, below)
		id, below, rank = n.child(i), n.count(i), rest
	}
	return t.Nodes.Node(id), rank == 0 && below == count
}

// ReplaceChildren sets each child of an inner node, in order, to what f returns for its index and its number of elements.
func ReplaceChildren(body []byte, f func(i int, count uint32) (id uint32)) {
	n := inner(body)
	for i := range n.len() {
		binary.LittleEndian.PutUint32(n[innerHeader+i*childBytes:], f(i, n.count(i)))
	}
}

// AppendLeaf appends the elements in the body of a leaf to dst.
func AppendLeaf(dst Elements, body []byte) Elements { return leaf(body).appendTo(dst) }
