package tree

const (
	// maxLeaf is the size at which a leaf splits, unless it has a single element. Leaves of unordered trees are larger:
	// they are never searched, and fewer nodes are more likely to stay cached. Both sizes have little overhead in Go's
	// allocator.
	maxLeaf           = 2 << 10
	maxLeafByPosition = 3 << 10
	// maxHeight is more than enough for 2^32 elements.
	maxHeight = 16
)

// Root is the state that a caller stores to identify a tree. The zero value is an empty tree.
type Root struct {
	Node   uint32
	Count  uint32 // number of elements
	Height uint8  // levels of inner nodes
	Seed   OwnSeed
}

// OwnSeed is the Order.Seed of a tree that does not use its owner's. The tree only preserves it.
type OwnSeed struct {
	Value uint64
	IsSet bool
}

// Or returns the seed if it is set, and otherwise the owner's.
func (s OwnSeed) Or(owners uint64) uint64 {
	if s.IsSet {
		return s.Value
	}
	return owners
}

// Tree is a handle for operating on a tree.
type Tree struct {
	Root
	Nodes Nodes
	Order Order
}

// Cursor is the position of an element or an insertion point. Any change to the tree invalidates it.
type Cursor struct {
	path [maxHeight]pathStep // from the root to the leaf's parent
	leaf uint32
	body leaf
	// offset and index locate the element in the leaf.
	offset, index int
}

type pathStep struct {
	node  uint32
	child int
}

func (t *Tree) maxLeaf() int {
	if t.Order.By == ByPosition {
		return maxLeafByPosition
	}
	return maxLeaf
}

// End reports whether the cursor is past the last element of its leaf; see Tree.Next.
func (c *Cursor) End() bool { return c.index >= c.body.len() }

// Element returns the element at the cursor. It is read-only and valid until the tree changes.
func (c *Cursor) Element() []byte {
	end := c.offset + c.body.length(c.index)
	return c.body[c.offset:end:end]
}

// At returns a cursor at the element with the given zero-based rank. A rank equal to Count returns the position after
// the last element.
func (t *Tree) At(rank uint32) (p Cursor) {
	id, count := t.Node, t.Count
	for level := range int(t.Height) {
		n := inner(t.Nodes.Node(id))
		i, rest := n.childAtRank(rank, count)
		p.path[level] = pathStep{id, i}
		id, count, rank = n.child(i), n.count(i), rest
	}
	p.enterLeaf(t, id)
	if p.body != nil {
		p.index, p.offset = int(rank), p.body.offsetWithCount(int(rank), int(count))
	}
	return p
}

func (c *Cursor) enterLeaf(t *Tree, id uint32) {
	c.leaf, c.offset, c.index = id, 0, 0
	c.body = nil
	if id != 0 {
		c.body = t.Nodes.Node(id)
		c.offset = c.body.offsetOf(0)
	}
}

// Skip advances the cursor within its leaf. The cursor must be at an element.
func (c *Cursor) Skip() {
	c.offset += c.body.length(c.index)
	c.index++
}

// moveTo moves the cursor to element i of its leaf, or to the end. It sums only the lengths in between.
func (c *Cursor) moveTo(i int) {
	if i < c.index {
		c.offset -= c.body.sizeOf(i, c.index)
	} else {
		c.offset += c.body.sizeOf(c.index, i)
	}
	c.index = i
}

// Next advances the cursor to the next element. From the end of a leaf, that is the first element of the next leaf. It
// returns false at the end of the tree.
func (t *Tree) Next(p *Cursor) bool {
	if !p.End() {
		p.Skip()
	}
	return !p.End() || t.nextLeaf(p)
}

// SkipLeafEnd moves a cursor at the end of a leaf to the next element. It reports whether the cursor is then at an
// element.
func (t *Tree) SkipLeafEnd(p *Cursor) bool { return !p.End() || t.nextLeaf(p) }

func (t *Tree) nextLeaf(p *Cursor) bool {
	for level := int(t.Height) - 1; level >= 0; level-- {
		s := &p.path[level]
		n := inner(t.Nodes.Node(s.node))
		if s.child+1 == n.len() {
			continue
		}
		s.child++
		id := n.child(s.child)
		for level++; level < int(t.Height); level++ {
			p.path[level] = pathStep{id, 0}
			id = inner(t.Nodes.Node(id)).child(0)
		}
		p.enterLeaf(t, id)
		return true
	}
	return false
}

func (t *Tree) previousLeaf(p *Cursor) bool {
	for level := int(t.Height) - 1; level >= 0; level-- {
		s := &p.path[level]
		if s.child == 0 {
			continue
		}
		s.child--
		id := inner(t.Nodes.Node(s.node)).child(s.child)
		for level++; level < int(t.Height); level++ {
			n := inner(t.Nodes.Node(id))
			p.path[level] = pathStep{id, n.len() - 1}
			id = n.child(n.len() - 1)
		}
		p.enterLeaf(t, id)
		return true
	}
	return false
}

// Rank returns the zero-based rank of the element at the cursor.
func (t *Tree) Rank(p *Cursor) uint32 {
	rank, below := uint32(p.index), t.Count
	for _, s := range p.path[:t.Height] {
		n := inner(t.Nodes.Node(s.node))
		rank += n.countBefore(s.child, below)
		below = n.count(s.child)
	}
	return rank
}

// Each calls f for the elements starting at rank, until f returns false. f must not modify the tree.
func (t *Tree) Each(rank uint32, f func(element []byte) bool) {
	if rank >= t.Count {
		return
	}
	p := t.At(rank)
	for more := t.SkipLeafEnd(&p); more; more = t.nextLeaf(&p) {
		for body, i, n, from := p.body, p.index, p.body.len(), p.offset; i < n; i++ {
			end := from + body.length(i)
			if !f(body[from:end:end]) {
				return
			}
			from = end
		}
	}
}

// EachBack is like Each, but iterates backward from rank to 0.
func (t *Tree) EachBack(rank uint32, f func(element []byte) bool) {
	if rank >= t.Count {
		return
	}
	p := t.At(rank)
	for f(p.Element()) {
		if p.index == 0 {
			if !t.previousLeaf(&p) {
				return
			}
			p.index, p.offset = p.body.len(), len(p.body)
		}
		p.index--
		p.offset -= p.body.length(p.index)
	}
}

// Insert inserts an element before the cursor. In an ordered tree the cursor must come from Seek for the element's key.
// The element must not alias the tree.
func (t *Tree) Insert(p *Cursor, element []byte) {
	if t.Node == 0 {
		t.Root = Root{Node: t.Nodes.New(singleElementLeaf(element), false), Count: 1, Seed: t.Seed}
		return
	}
	t.Count++
	if t.isSorted() || !t.addEdgeLeaf(p, element) {
		t.adjustCounts(p, 1)
		t.put(p, 0, element)
	}
}

// Append adds an element at the end.
func (t *Tree) Append(element []byte) {
	p := t.At(t.Count)
	t.Insert(&p, element)
}

// Replace replaces the element at the cursor. In an ordered tree the new element must have the same key.
func (t *Tree) Replace(p *Cursor, element []byte) { t.put(p, 1, element) }

// Edit returns the element at the cursor for modification in place. The caller must not change the bytes that distinguish it from its
// neighbors in an ordered tree.
func (t *Tree) Edit(p *Cursor) []byte {
	p.body = t.Nodes.Edit(p.leaf)
	return p.Element()
}

// Remove removes the element at the cursor.
func (t *Tree) Remove(p *Cursor) { t.removeFromLeaf(p, 1) }

// removeFromLeaf removes n elements from the cursor's leaf, starting at the cursor.
func (t *Tree) removeFromLeaf(p *Cursor, n int) {
	t.Count -= uint32(n)
	if t.Count == 0 {
		t.free(t.Node, t.Height)
		t.Root = Root{Seed: t.Seed}
		return
	}
	t.adjustCounts(p, -n)
	p.body = leaf(t.Nodes.Edit(p.leaf)).splice(p.index, p.offset, n, nil, false)
	t.Nodes.Put(p.leaf, p.body)
	if len(p.body) < t.maxLeaf()/4 {
		t.mergeLeaf(p)
	}
}

func (t *Tree) free(id uint32, height uint8) {
	if height > 0 {
		n := inner(t.Nodes.Node(id))
		for i := range n.len() {
			t.free(n.child(i), height-1)
		}
	}
	t.Nodes.Free(id)
}

// adjustCounts adds to the element counts along the cursor's path.
func (t *Tree) adjustCounts(p *Cursor, by int) {
	for level := range int(t.Height) {
		s := p.path[level]
		n := inner(t.Nodes.Edit(s.node))
		n.setCount(s.child, n.count(s.child)+uint32(by))
	}
}

// EachLeaf calls f with the elements of each leaf, in order. They are valid only during the call.
func (t *Tree) EachLeaf(f func(Elements)) {
	if t.Node == 0 {
		return
	}
	p, elements := t.At(0), Elements(nil)
	for more := true; more; more = t.nextLeaf(&p) {
		elements = p.body.appendTo(elements[:0])
		f(elements)
	}
}
