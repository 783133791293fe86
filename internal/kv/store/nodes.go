package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/tree"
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
}

// treeNodes adapts a Store to the tree.Nodes interface.
type treeNodes Store

func (s *treeNodes) Node(id uint32) []byte { return s.nodes.bodies[id/pageNodes][id%pageNodes] }

// writablePage returns the page of a node, first copying it if it is shared.
func (s *treeNodes) writablePage(id uint32) [][]byte {
	bodies := &s.nodes.bodies[id/pageNodes]
	if p := s.nodes.pages[id/pageNodes]; s.index.isShared(p.epoch) {
		*bodies, p.epoch = slices.Clone(*bodies), s.index.epoch
	}
	return *bodies
}

func (s *treeNodes) Edit(id uint32) []byte {
	body := s.Node(id)
	if s.index.snapshots == 0 && s.index.splitEpoch == 0 && s.undo == nil {
		return body
	}
	epoch := &s.nodes.pages[id/pageNodes].epochs[id%pageNodes]
	isShared := s.index.isShared(*epoch)
	if s.undo != nil && s.undo.saveNode(id, *epoch, body) || isShared {
		if isShared {
			s.accountPinned(*epoch, cap(body))
		}
		body = append(make([]byte, 0, cap(body)), body...)
		s.writablePage(id)[id%pageNodes], *epoch = body, s.index.epoch
	}
	return body
}

// accountPinned counts memory that the store has released as pinned if a snapshot may still reference it.
func (s *treeNodes) accountPinned(epoch uint32, bytes int) {
	if s.index.isFrozen(epoch) {
		s.pinned += int64(bytes)
	}
}

func (s *treeNodes) Put(id uint32, body []byte) {
	if old := s.Node(id); len(old) > 0 && len(body) > 0 && &old[0] == &body[0] {
		// The node was modified in place, and Edit has handled copy-on-write. Skip the epochs to avoid a cache miss.
		if len(old) != len(body) {
			s.nodes.bodies[id/pageNodes][id%pageNodes] = body
			s.nodes.used += int64(len(body) - len(old))
		}
		return
	}
	old, epoch := &s.writablePage(id)[id%pageNodes], &s.nodes.pages[id/pageNodes].epochs[id%pageNodes]
	if s.undo != nil {
		s.undo.saveNode(id, *epoch, *old)
	}
	s.accountPinned(*epoch, cap(*old))
	s.nodes.used += int64(len(body) - len(*old))
	s.nodes.allocated += int64(cap(body) - cap(*old))
	*old, *epoch = body, s.index.epoch
}

func (s *treeNodes) New(body []byte, isInner bool) uint32 {
	class := leafClass
	if isInner {
		class = innerClass
	}
	id := s.nodes.allocID(class, s.index.epoch)
	s.Put(id, body)
	return id
}

// allocID returns the ID for a new node.
func (x *nodeTable) allocID(class int, epoch uint32) uint32 {
	n := &x.ids[class]
	if k := len(n.vacant); k > 0 {
		id := n.vacant[k-1]
		n.vacant = n.vacant[:k-1]
		return id
	}
	if n.next%pageNodes == 0 {
		n.next = max(1, uint32(len(x.pages))*pageNodes)
		x.pages = append(x.pages, &nodePage{class: class, epoch: epoch})
		x.bodies = append(x.bodies, make([][]byte, pageNodes))
	}
	n.next++
	return n.next - 1
}

func (s *treeNodes) Free(id uint32) {
	s.Put(id, nil)
	if s.undo != nil {
		s.undo.freed = append(s.undo.freed, id)
		return
	}
	s.nodes.freeIDs(id)
}

// freeIDs makes node IDs available for reuse.
func (x *nodeTable) freeIDs(ids ...uint32) {
	for _, id := range ids {
		n := &x.ids[x.pages[id/pageNodes].class]
		n.vacant = append(n.vacant, id)
	}
}

// bytes returns the memory used by the nodes and pages.
func (x *nodeTable) bytes() int64 {
	const pageBytes = 4 << 10
	return x.allocated + int64(len(x.pages))*pageBytes + int64(cap(x.ids[leafClass].vacant)+cap(x.ids[innerClass].vacant))*4
}

// frozenNodes is a snapshot's read-only view of the nodes.
type frozenNodes [][][]byte

func (f frozenNodes) Node(id uint32) []byte { return f[id/pageNodes][id%pageNodes] }
func (frozenNodes) Edit(uint32) []byte      { panic("store: a snapshot is read-only") }
func (frozenNodes) Put(uint32, []byte)      { panic("store: a snapshot is read-only") }
func (frozenNodes) New([]byte, bool) uint32 { panic("store: a snapshot is read-only") }
func (frozenNodes) Free(uint32)             { panic("store: a snapshot is read-only") }

func (x *nodeTable) freeze() frozenNodes { return slices.Clone(x.bodies) }

// garbageTree is an unreferenced subtree. Large ones are freed incrementally, so that no single operation stalls.
type garbageTree struct {
	node   uint32
	height uint8
}

// reclaimStep is the number of garbage nodes that each write frees.
const reclaimStep = 16

// HasGarbageTrees reports whether Reclaim has work to do. The caller must hold the read lock.
func (s *Store) HasGarbageTrees() bool { return len(s.garbageTrees) > 0 }

// Reclaim frees up to limit nodes of deleted collections and reports whether more remain. The caller must hold the
// write lock.
func (s *Store) Reclaim(limit int) (more bool) {
	table := (*treeNodes)(s)
	for ; limit > 0 && len(s.garbageTrees) > 0; limit-- {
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
	if len(s.garbageTrees) == 0 {
		s.garbageTrees = nil
	}
	return len(s.garbageTrees) > 0
}
