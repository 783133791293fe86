package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// nodeTable holds the tree nodes of large collections by ID, each in its own allocation. The table is paged, so that a
// snapshot copies only one slice header per 128 nodes. ID 0 is never used.
type nodeTable struct {
	// bodies holds the node contents, by page. A page is a slice rather than a pointer to an array, because Go's nil
	// check on such a pointer reads from the array and would cause a cache miss.
	bodies    [][][]byte
	pages     []*nodePage
	ids       [2]idAllocator // by class
	used      int64          // total length of the nodes
	allocated int64          // total capacity of the nodes
	cold      int64          // total length of the leaves that are in files
	created   int            // nodes that were allocated since the last Store.reclaimSome
	sincePass int64          // capacity of the nodes that were allocated since the last pass of a Swap
}

// idAllocator allocates the IDs of one class of nodes. Inner nodes are few and are visited by every search, so they
// have their own pages, which stay in the CPU cache.
type idAllocator struct {
	vacant []uint32 // freed IDs
	next   uint32   // next unused ID of the current page; a new page is needed at a page boundary
}

const (
	leafClass  = 0
	innerClass = 1
)

const pageNodes = 128

// nodePage holds the copy-on-write epochs of a page and its nodes, like segment.epoch.
type nodePage struct {
	class  int // leafClass or innerClass
	epoch  uint32
	epochs [pageNodes]uint32
	used   [pageNodes / 32]uint32 // a bit for each leaf that was read since the clock hand passed; readers set it atomically
}

// treeNodes adapts a table to the tree.Nodes interface.
type treeNodes table

func (t *treeNodes) Node(id uint32) []byte { return t.nodes.bodies[id/pageNodes][id%pageNodes] }

// writablePage returns the page of a node, first copying it if it is shared.
func (t *treeNodes) writablePage(id uint32) [][]byte {
	bodies := &t.nodes.bodies[id/pageNodes]
	if p := t.nodes.pages[id/pageNodes]; t.index.isShared(p.epoch) {
		*bodies, p.epoch = slices.Clone(*bodies), t.index.epoch
	}
	return *bodies
}

func (t *treeNodes) Edit(id uint32) []byte {
	body := t.Node(id)
	if t.index.snapshots == 0 && t.index.splitEpoch == 0 && t.undo == nil {
		return body
	}
	epoch := &t.nodes.pages[id/pageNodes].epochs[id%pageNodes]
	isShared := t.index.isShared(*epoch)
	if t.undo != nil && t.undo.saveNode(id, *epoch, body) || isShared {
		if isShared {
			t.accountPinned(*epoch, cap(body))
		}
		body = append(make([]byte, 0, cap(body)), body...)
		t.nodes.sincePass += int64(cap(body))
		t.writablePage(id)[id%pageNodes], *epoch = body, t.index.epoch
	}
	return body
}

// accountPinned counts memory that the store has released as pinned if a snapshot may still reference it.
func (t *treeNodes) accountPinned(epoch uint32, bytes int) {
	tb := (*table)(t)
	if tb.isHeld(epoch) {
		tb.pinned += int64(bytes)
		tb.enforceCopyLimit()
	}
}

func (t *treeNodes) Put(id uint32, body []byte) {
	if old := t.Node(id); len(old) > 0 && len(body) > 0 && &old[0] == &body[0] {
		// The node was modified in place, and Edit has handled copy-on-write. Skip the epochs to avoid a cache miss.
		if len(old) != len(body) {
			t.nodes.bodies[id/pageNodes][id%pageNodes] = body
			t.nodes.used += int64(len(body) - len(old))
		}
		return
	}
	old, epoch := &t.writablePage(id)[id%pageNodes], &t.nodes.pages[id/pageNodes].epochs[id%pageNodes]
	if t.undo != nil {
		t.undo.saveNode(id, *epoch, *old)
	}
	t.accountPinned(*epoch, cap(*old))
	t.nodes.used += int64(len(body) - len(*old))
	t.nodes.allocated += int64(cap(body) - cap(*old))
	t.nodes.sincePass += int64(cap(body))
	t.nodes.cold += coldLength(body) - coldLength(*old)
	*old, *epoch = body, t.index.epoch
}

func (t *treeNodes) New(body []byte, isInner bool) uint32 {
	class := leafClass
	if isInner {
		class = innerClass
	}
	id, ok := t.reuseFreedID(class)
	if !ok {
		id = t.nodes.allocID(class, t.index.epoch)
	}
	t.nodes.created++
	t.Put(id, body)
	return id
}

// reuseFreedID takes the last ID that was freed since Begin. The undo log has saved that node already.
func (t *treeNodes) reuseFreedID(class int) (id uint32, ok bool) {
	if t.undo == nil || len(t.undo.freed) == 0 || t.partial != nil {
		return 0, false
	}
	last := len(t.undo.freed) - 1
	id = t.undo.freed[last]
	if t.nodes.pages[id/pageNodes].class != class {
		return 0, false
	}
	t.undo.freed = t.undo.freed[:last]
	return id, true
}

// allocID returns the ID for a new node.
func (t *nodeTable) allocID(class int, epoch uint32) uint32 {
	n := &t.ids[class]
	if k := len(n.vacant); k > 0 {
		id := n.vacant[k-1]
		n.vacant = n.vacant[:k-1]
		return id
	}
	if n.next%pageNodes == 0 {
		n.next = max(1, uint32(len(t.pages))*pageNodes)
		t.pages = append(t.pages, &nodePage{class: class, epoch: epoch})
		t.bodies = append(t.bodies, make([][]byte, pageNodes))
	}
	n.next++
	return n.next - 1
}

func (t *treeNodes) Free(id uint32) {
	t.Put(id, nil)
	if t.undo != nil {
		t.undo.freed = append(t.undo.freed, id)
		return
	}
	t.nodes.freeIDs(id)
}

// freeIDs makes node IDs available for reuse.
func (t *nodeTable) freeIDs(ids ...uint32) {
	for _, id := range ids {
		n := &t.ids[t.pages[id/pageNodes].class]
		n.vacant = append(n.vacant, id)
	}
}

// places returns the number of nodes that the table has space for.
func (t *nodeTable) places() int { return len(t.pages) * pageNodes }

// bytes returns the memory used by the nodes and pages.
func (t *nodeTable) bytes() int64 {
	const pageBytes = 4 << 10
	return t.allocated + int64(len(t.pages))*pageBytes + int64(cap(t.ids[leafClass].vacant)+cap(t.ids[innerClass].vacant))*4
}

// garbageTree is an unreferenced subtree. Large ones are freed incrementally, so that no single operation stalls.
type garbageTree struct {
	node   uint32
	height uint8
}

// reclaimStep is the number of garbage nodes that each write frees.
const reclaimStep = 16

// HasGarbageTrees reports whether Reclaim has work to do. The caller must hold the read lock.
func (tb *table) HasGarbageTrees() bool { return len(tb.garbageTrees) > 0 }

// Reclaim frees up to limit nodes of deleted collections and reports whether more remain. The caller must hold the
// write lock.
func (s *Store) Reclaim(limit int) (more bool) {
	if s.attempt != nil {
		return false // a rollback may need them
	}
	s.reclaimAbove(0, limit)
	if len(s.garbageTrees) == 0 {
		s.garbageTrees = nil
	}
	return len(s.garbageTrees) > 0
}

// reclaimSome follows a write. It frees more nodes than that has allocated, or a transaction that replaces a collection again and again
// would hold every version of it.
func (s *Store) reclaimSome() {
	created := s.nodes.created
	s.nodes.created = 0
	switch {
	case len(s.garbageTrees) == 0:
	case s.undo == nil:
		s.Reclaim(reclaimStep + 2*created)
	case created > 0 && s.partial == nil:
		s.reclaimAbove(s.undo.lastingGarbage(), 2*created)
	}
}

// reclaimAbove frees up to limit nodes, but leaves the first kept garbage trees.
func (s *Store) reclaimAbove(kept, limit int) {
	table := (*treeNodes)(&s.table)
	for ; limit > 0 && len(s.garbageTrees) > kept; limit-- {
		d := s.garbageTrees[len(s.garbageTrees)-1]
		s.garbageTrees = s.garbageTrees[:len(s.garbageTrees)-1]
		if d.height > 0 {
			for _, child := range tree.Children(table.Node(d.node)) {
				s.garbageTrees = append(s.garbageTrees, garbageTree{child, d.height - 1})
			}
		}
		s.releaseForeignBytes(len(table.Node(d.node)))
		table.Free(d.node)
	}
}
