package tree

import "slices"

// RemoveRange removes n elements, starting at rank.
func (t *Tree) RemoveRange(rank, n uint32) {
	for n > 0 {
		p := t.At(rank)
		if dropped := t.dropLeaves(&p, n); dropped > 0 {
			n -= dropped
			continue
		}
		k := min(n, uint32(p.body.len()-p.index))
		t.removeFromLeaf(&p, int(k))
		n -= k
	}
}

// dropLeaves frees whole sibling leaves, starting at the cursor, that together hold at most n elements, and returns the
// number of elements removed. It leaves the last such leaf to removeFromLeaf, which rebalances the tree.
func (t *Tree) dropLeaves(p *Cursor, n uint32) (dropped uint32) {
	if t.Height == 0 || p.index > 0 {
		return 0
	}
	s := p.path[t.Height-1]
	node := inner(t.Nodes.Node(s.node))
	end, last := s.child, uint32(0)
	for ; end < node.len() && dropped+node.count(end) <= n; end++ {
		last = node.count(end)
		dropped += last
	}
	if end-s.child < 3 {
		return 0 // too few to be worthwhile
	}
	end, dropped = end-1, dropped-last
	b := node.decode(t.isSorted())
	for _, c := range b.children[s.child:end] {
		t.Nodes.Free(c.id)
	}
	b.children = slices.Delete(b.children, s.child, end)
	t.Nodes.Put(s.node, b.encode())
	for _, above := range p.path[:t.Height-1] {
		node := inner(t.Nodes.Edit(above.node))
		node.setCount(above.child, node.count(above.child)-dropped)
	}
	t.Count -= dropped
	return dropped
}
