package tree

import (
	"encoding/binary"
	"slices"
)

// Copy returns a new tree with the same elements. It copies whole nodes, which is ten times faster than inserting the
// elements.
func (t *Tree) Copy() Root {
	if t.Node == 0 {
		return Root{}
	}
	return Root{Node: t.copyNode(t.Node, t.Height), Count: t.Count, Height: t.Height}
}

func (t *Tree) copyNode(id uint32, height uint8) uint32 {
	body := slices.Clone(t.Nodes.Node(id))
	if height > 0 {
		n := inner(body)
		for i := range n.len() {
			binary.LittleEndian.PutUint32(n[innerHeader+i*childBytes:], t.copyNode(n.child(i), height-1))
		}
	}
	return t.Nodes.New(body, height > 0)
}
