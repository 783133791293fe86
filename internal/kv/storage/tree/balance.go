package tree

import (
	"bytes"
	"slices"
)

func (t *Tree) isSorted() bool { return t.Order.By != ByPosition }

// put replaces the k elements at the cursor with an element. k is 0 or 1.
func (t *Tree) put(p *Cursor, k int, element []byte) {
	old := 0
	if k > 0 {
		old = p.body.length(p.index)
	}
	if p.body.fits(element, k, old, t.maxLeaf()) {
		p.body = leaf(t.Nodes.Edit(p.leaf)).splice(p.index, p.offset, k, element, true)
		t.Nodes.Put(p.leaf, p.body)
		return
	}
	parts := t.splitLeaf(p, k, element)
	t.Nodes.Put(p.leaf, parts[0])
	if len(parts) == 1 {
		return
	}
	added := make([]child, len(parts)-1)
	for i, part := range parts[1:] {
		added[i] = child{id: t.Nodes.New(part, false), count: uint32(part.len())}
		if t.isSorted() {
			added[i].key = t.separator(parts[i], part)
		}
	}
	t.addChildren(p, int(t.Height)-1, child{id: p.leaf, count: uint32(parts[0].len())}, added)
}

// splitLeaf returns the leaves that result from replacing the k elements at the cursor with an element that does not
// fit in place.
func (t *Tree) splitLeaf(p *Cursor, k int, element []byte) (parts []leaf) {
	single, n, limit := singleElementLeaf(element), p.body.len(), t.maxLeaf()
	before, after := leafRange{p.body, 0, p.index}, leafRange{p.body, p.index + k, n}
	// A long element gets its own leaf, so that changes to other elements do not copy it.
	if len(single) <= limit/2 && (n > 1 || len(p.body) <= limit/2) {
		all := buildLeaf(before, single.all(), after)
		// An insertion at either end of the tree is likely to be followed by more, so leave the existing leaf full.
		if !all.isFull(limit) || (p.index+k < n || !t.atEdge(p, true)) && (p.index > 0 || !t.atEdge(p, false)) {
			return all.split(limit)
		}
	}
	if before.to == n && n > 0 && len(p.body) >= cap(p.body)*7/8 {
		parts = append(parts, p.body)
	} else if before.to > 0 {
		parts = append(parts, buildLeaf(before))
	}
	parts = append(parts, single)
	if after.from < after.to {
		parts = append(parts, buildLeaf(after))
	}
	return parts
}

// addEdgeLeaf puts an element in a new leaf if it is inserted at either end of an unordered tree and the leaf there is
// full. It reports whether it did. No other leaf changes, so that alternating pushes and pops at that end are cheap.
func (t *Tree) addEdgeLeaf(p *Cursor, element []byte) bool {
	atFirst, atLast := p.index == 0 && t.atEdge(p, false), p.index == p.body.len() && t.atEdge(p, true)
	if !atFirst && !atLast || len(p.body)+len(element) < t.maxLeaf() && p.body.len() < t.maxLeaf() {
		return false
	}
	c := child{id: t.Nodes.New(singleElementLeaf(element), false), count: 1}
	for level := int(t.Height) - 1; level >= 0; level-- {
		id, at := p.path[level].node, 0
		if atLast {
			at = p.path[level].child + 1
		}
		if inner(t.Nodes.Node(id)).len() < maxChildren {
			t.Nodes.Put(id, inner(t.Nodes.Edit(id)).insert(at, c))
			for _, above := range p.path[:level] {
				n := inner(t.Nodes.Edit(above.node))
				n.setCount(above.child, n.count(above.child)+1)
			}
			return true
		}
		c.id = t.Nodes.New(decodedInner{children: []child{c}}.encode(), true)
	}
	both := []child{c, {id: t.Node, count: t.Count - 1}}
	if atLast {
		slices.Reverse(both)
	}
	t.Node, t.Height = t.Nodes.New(decodedInner{children: both}.encode(), true), t.Height+1
	return true
}

// atEdge reports whether the cursor's leaf is the last leaf of the tree or, if last is false, the first.
func (t *Tree) atEdge(p *Cursor, last bool) bool {
	for level := range int(t.Height) {
		s := p.path[level]
		if last && s.child != inner(t.Nodes.Node(s.node)).len()-1 || !last && s.child != 0 {
			return false
		}
	}
	return true
}

// separator returns the shortest key that separates two adjacent leaves.
func (t *Tree) separator(left, right leaf) []byte {
	last, first := left[len(left)-left.length(left.len()-1):], right[right.offsetOf(0):right.offsetOf(1)]
	before, key := t.Order.AppendKey(nil, last), t.Order.AppendKey(nil, first)
	n := 0
	for n < len(before) && before[n] == key[n] {
		n++
	}
	return key[:n+1]
}

// addChildren updates the cursor's child in the inner node at the given level, and inserts new children after it. Level
// -1 creates a new root.
func (t *Tree) addChildren(p *Cursor, level int, changed child, added []child) {
	if level < 0 {
		b := decodedInner{children: append([]child{changed}, added...), keyed: t.isSorted()}
		t.Node, t.Height = t.Nodes.New(b.encode(), true), t.Height+1
		return
	}
	s := p.path[level]
	b := inner(t.Nodes.Node(s.node)).decode(t.isSorted())
	b.children[s.child].count = changed.count
	b.children = slices.Insert(b.children, s.child+1, added...)
	if len(b.children) <= maxChildren {
		t.Nodes.Put(s.node, b.encode())
		return
	}
	splitAt := len(b.children) / 2
	switch {
	case s.child+1+len(added) == len(b.children) && t.atEdge(p, true):
		splitAt = len(b.children) - len(added)
	case s.child == 0 && t.atEdge(p, false):
		splitAt = 1
	}
	left, right := decodedInner{b.children[:splitAt], b.keyed}, decodedInner{b.children[splitAt:], b.keyed}
	c := child{id: t.Nodes.New(right.encode(), true), count: right.sum(), key: right.children[0].key}
	t.Nodes.Put(s.node, left.encode())
	t.addChildren(p, level-1, child{id: s.node, count: left.sum()}, []child{c})
}

// mergeLeaf merges the cursor's underfull leaf with a sibling, if possible.
func (t *Tree) mergeLeaf(p *Cursor) {
	if t.Height == 0 {
		return
	}
	level := int(t.Height) - 1
	s := p.path[level]
	n := inner(t.Nodes.Node(s.node))
	if p.body.len() == 0 {
		t.Nodes.Free(p.leaf)
		t.dropChild(p, level, s.child)
		return
	}
	for _, i := range [2]int{s.child, s.child - 1} { // index of the left sibling
		if i < 0 || i+1 >= n.len() {
			continue
		}
		left, right := leaf(t.Nodes.Node(n.child(i))), leaf(t.Nodes.Node(n.child(i+1)))
		if len(left)+len(right) > t.maxLeaf()*3/4 {
			continue
		}
		both := buildLeaf(left.all(), right.all())
		if both.isFull(t.maxLeaf()) {
			continue
		}
		t.Nodes.Put(n.child(i), both)
		t.finishMerge(p, level, i)
		return
	}
}

// finishMerge updates an inner node after child i+1 has been merged into child i.
func (t *Tree) finishMerge(p *Cursor, level, i int) {
	n := inner(t.Nodes.Edit(p.path[level].node))
	n.setCount(i, n.count(i)+n.count(i+1))
	t.Nodes.Free(n.child(i + 1))
	t.dropChild(p, level, i+1)
}

// dropChild removes child i from the inner node at the given level of the cursor's path.
func (t *Tree) dropChild(p *Cursor, level, i int) {
	id := p.path[level].node
	n := inner(t.Nodes.Node(id))
	if !t.isSorted() && (n.len() > minChildren || level == 0 && n.len() > 2) {
		t.Nodes.Put(id, inner(t.Nodes.Edit(id)).remove(i))
		return
	}
	b := n.decode(t.isSorted())
	b.children = slices.Delete(b.children, i, i+1)
	switch {
	case len(b.children) == 0: // never the root, since the tree is not empty
		t.Nodes.Free(id)
		t.dropChild(p, level-1, p.path[level-1].child)
		return
	case level == 0 && len(b.children) == 1:
		t.Nodes.Free(id)
		t.Node, t.Height = b.children[0].id, t.Height-1
		t.collapseRoot()
		return
	}
	t.Nodes.Put(id, b.encode())
	if level > 0 && len(b.children) < minChildren {
		t.mergeInner(p, level-1)
	}
}

// collapseRoot removes roots that have only one child.
func (t *Tree) collapseRoot() {
	for t.Height > 0 {
		n := inner(t.Nodes.Node(t.Node))
		if n.len() > 1 {
			return
		}
		old := t.Node
		t.Node, t.Height = n.child(0), t.Height-1
		t.Nodes.Free(old)
	}
}

// mergeInner merges the cursor's child of the inner node at the given level with a sibling, if both have few children.
func (t *Tree) mergeInner(p *Cursor, level int) {
	s := p.path[level]
	n := inner(t.Nodes.Node(s.node))
	for _, i := range [2]int{s.child, s.child - 1} {
		if i < 0 || i+1 >= n.len() {
			continue
		}
		left, right := inner(t.Nodes.Node(n.child(i))), inner(t.Nodes.Node(n.child(i+1)))
		if left.len()+right.len() > maxChildren*3/4 {
			continue
		}
		b, more := left.decode(t.isSorted()), right.decode(t.isSorted())
		if t.isSorted() {
			more.children[0].key = bytes.Clone(n.key(i + 1))
		}
		b.children = append(b.children, more.children...)
		t.Nodes.Put(n.child(i), b.encode())
		t.finishMerge(p, level, i)
		return
	}
}
