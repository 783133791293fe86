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
func (ti *Tiering) ShouldPackNodes() bool {
	vacant, places := len(ti.keys.nodes.ids[leafClass].vacant)+len(ti.keys.nodes.ids[innerClass].vacant), ti.keys.nodes.places()
	leftover := ti.keys.splitLeftovers.nodes
	return (ti.isWorthPacking(vacant) && vacant >= places*2/5 || ti.isWorthPacking(leftover) && leftover >= places/8) &&
		ti.keys.undo == nil && ti.keys.splitLeftovers.keys == 0 && !ti.staging.InUse()
}

func (ti *Tiering) isWorthPacking(places int) bool {
	return ti.tier != nil && places >= max(minVacantNodes, ti.keys.Len()/keysPerVacantNode)
}

// finishSplit prunes and packs a store with a large node table at once. A replica that lags or replays its log applies a series of splits
// without a pause for that, and each child would keep the table of the first parent.
func (s *Store) finishSplit() {
	if s.Tiering.isWorthPacking(s.nodes.places()) {
		s.Slots.Prune(math.MaxInt)
		s.Tiering.PackNodes()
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
func (ti *Tiering) PackNodes() {
	if !ti.ShouldPackNodes() {
		return
	}
	var packed nodeTable
	for n := range ti.keys.index.segments {
		for i, e := range ti.keys.index.segments[n].slots {
			r := ti.keys.ownRecord(e)
			if r == nil || !r.hasTrees() || !r.item().HasTrees() { // a record's header may only say that it has short scores
				continue
			}
			c := r.item().Collection()
			for k, root := range c.roots() {
				c.Trees[k].Node = ti.keys.moveSubtree(&packed, root.Node, root.Height)
			}
			moved := ti.keys.move(e, r) // the old record may be shared with the other half of a split
			copy(ti.keys.arena.record(moved.location()).storedValue(), c.append(nil))
			ti.keys.index.writable(uint32(n)).slots[i] = moved
		}
	}
	if ti.keys.hasHolders() {
		ti.keys.pinned += max(ti.keys.nodes.bytes()-packed.allocated-ti.keys.splitLeftovers.bytes-ti.keys.splitLeftovers.tableBytes, 0)
	}
	ti.keys.nodes, ti.keys.garbageTrees, ti.keys.splitLeftovers.nodes = packed, nil, 0
	ti.keys.releaseForeignBytes(0)
}

// moveSubtree adds a subtree to another table, and returns its ID there.
func (tb *table) moveSubtree(to *nodeTable, id uint32, height uint8) uint32 {
	body, from := (*treeNodes)(tb).Node(id), tb.nodes.pages[id/pageNodes]
	epoch := from.epochs[id%pageNodes]
	if height > 0 {
		children := tree.Children(body)
		body, epoch = slices.Clone(body), tb.index.epoch
		tree.ReplaceChildren(body, func(i int, _ uint32) uint32 { return tb.moveSubtree(to, children[i], height-1) })
	}
	moved := to.allocID(from.class, tb.index.epoch)
	page := to.pages[moved/pageNodes]
	to.bodies[moved/pageNodes][moved%pageNodes], page.epochs[moved%pageNodes] = body, epoch
	page.used[moved%pageNodes/32] |= from.used[id%pageNodes/32] >> (id % 32) & 1 << (moved % 32)
	to.used, to.allocated, to.cold = to.used+int64(len(body)), to.allocated+int64(cap(body)), to.cold+coldLength(body)
	return moved
}
