package store

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// The node table keeps the place of a freed node for reuse, and both halves of a split keep the whole table. That is about 1% of the
// size of the nodes, which matters only with tiering: it is as much as a cold leaf needs.
const (
	minVacantNodes = 4 * pageNodes
	// keysPerVacantNode bounds the keys that PackNodes visits for each place that it frees.
	keysPerVacantNode = 64
)

// ShouldPackNodes reports whether PackNodes would free much of the node table. The caller must hold the read lock.
func (s *Store) ShouldPackNodes() bool {
	vacant, places := len(s.nodes.ids[leafClass].vacant)+len(s.nodes.ids[innerClass].vacant), s.nodes.places()
	leftover := s.splitLeftovers.nodes
	return (s.isWorthPacking(vacant) && vacant >= places*2/5 || s.isWorthPacking(leftover) && leftover >= places/8) &&
		s.undo == nil && s.IsPruned() && !s.HasStaged()
}

func (s *Store) isWorthPacking(places int) bool {
	return s.Tiering.tier != nil && places >= max(minVacantNodes, s.Len()/keysPerVacantNode)
}

// finishSplit prunes and packs a store with a large node table at once. A replica that lags or replays its log applies a series of splits
// without a pause for that, and each child would keep the table of the first parent.
func (s *Store) finishSplit() {
	if s.isWorthPacking(s.nodes.places()) {
		for s.Prune(math.MaxInt) {
		}
		s.PackNodes()
	}
}

// countNodes returns the number of nodes in a subtree. It reads no leaf.
func (tb *table) countNodes(id uint32, height uint8) int {
	count := 1
	if height > 0 {
		for _, child := range tree.Children((*treeNodes)(tb).Node(id)) {
			count += tb.countNodes(child, height-1)
		}
	}
	return count
}

// PackNodes gives the nodes of all collections new IDs in a table without gaps, if ShouldPackNodes. That also frees the trees that Reclaim
// has not reached, without visiting them. It reads no cold leaf and copies no other. The caller must hold the write lock.
func (s *Store) PackNodes() {
	if !s.ShouldPackNodes() {
		return
	}
	var packed nodeTable
	for n := range s.index.segments {
		for i, e := range s.index.segments[n].slots {
			r := s.ownRecord(e)
			if r == nil || !r.hasTrees() || !r.item().HasTrees() { // a record's header may only say that it has short scores
				continue
			}
			c := r.item().Collection()
			for k, root := range c.roots() {
				c.Trees[k].Node = s.moveSubtree(&packed, root.Node, root.Height)
			}
			moved := s.move(e, r) // the old record may be shared with the other half of a split
			copy(s.arena.record(moved.location()).storedValue(), c.append(nil))
			s.index.writable(uint32(n)).slots[i] = moved
		}
	}
	if s.index.snapshots > 0 {
		s.pinned += max(s.nodes.bytes()-packed.allocated-s.splitLeftovers.bytes-s.splitLeftovers.tableBytes, 0)
	}
	s.nodes, s.garbageTrees, s.splitLeftovers.nodes = packed, nil, 0
	s.releaseForeignBytes(0)
}

// moveSubtree adds a subtree to another table, and returns its ID there.
func (s *Store) moveSubtree(to *nodeTable, id uint32, height uint8) uint32 {
	body, from := (*treeNodes)(&s.table).Node(id), s.nodes.pages[id/pageNodes]
	epoch := from.epochs[id%pageNodes]
	if height > 0 {
		children := tree.Children(body)
		body, epoch = slices.Clone(body), s.index.epoch
		tree.ReplaceChildren(body, func(i int, _ uint32) uint32 { return s.moveSubtree(to, children[i], height-1) })
	}
	moved := to.allocID(from.class, s.index.epoch)
	page := to.pages[moved/pageNodes]
	to.bodies[moved/pageNodes][moved%pageNodes], page.epochs[moved%pageNodes] = body, epoch
	page.used[moved%pageNodes/32] |= from.used[id%pageNodes/32] >> (id % 32) & 1 << (moved % 32)
	to.used, to.allocated, to.cold = to.used+int64(len(body)), to.allocated+int64(cap(body)), to.cold+coldLength(body)
	return moved
}
