package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// nodeTable holds the tree nodes of large collections by ID, each in its own allocation. The table is paged, so that a
// snapshot copies only one slice header per 128 nodes. ID 0 is never used.
type nodes struct {
	// bodies holds the node contents, by page. A page is a slice rather than a pointer to an array, because Go's nil
	// check on such a pointer reads from the array and would cause a cache miss.
	bodies  [][][]byte
	pages   []*nodePage
	numbers [2]numbers // by class
	used    int64      // total length of the nodes
	held    int64      // total capacity of the nodes
}

// idAllocator allocates the IDs of one class of nodes. Inner nodes are few and are visited by every search, so they
// have their own pages, which stay in the CPU cache.
type numbers struct {
	vacant []uint32 // freed IDs
	next   uint32   // next unused ID of the current page; a new page is needed at a page boundary
}

const (
	leaves = 0
	inners = 1
)

const pageNodes = 128

// nodePage holds the copy-on-write epochs of a page and its nodes, like segment.epoch.
type nodePage struct {
	holds  int // leafClass or innerClass
	epoch  uint32
	epochs [pageNodes]uint32
}

// treeNodes adapts a Store to the tree.Nodes interface.
type treeNodes Store

func (s *treeNodes) Node(id uint32) []byte { return s.nodes.bodies[id/pageNodes][id%pageNodes] }

// writablePage returns the page of a node, first copying it if it is shared.
func (s *treeNodes) page(id uint32) [][]byte {
	bodies := &s.nodes.bodies[id/pageNodes]
	if p := s.nodes.pages[id/pageNodes]; s.index.isShared(p.epoch) {
		*bodies, p.epoch = slices.Clone(*bodies), s.index.epoch
	}
	return *bodies
}

func (s *treeNodes) Edit(id uint32) []byte {
	body := s.Node(id)
	if s.index.shared == 0 && s.index.lent == 0 && s.rollback == nil {
		return body
	}
	epoch := &s.nodes.pages[id/pageNodes].epochs[id%pageNodes]
	isShared := s.index.isShared(*epoch)
	if s.rollback != nil && s.rollback.noteNode(id, *epoch, body) || isShared {
		if isShared {
			s.leave(*epoch, cap(body))
		}
		body = append(make([]byte, 0, cap(body)), body...)
		s.page(id)[id%pageNodes], *epoch = body, s.index.epoch
	}
	return body
}

// accountPinned counts memory that the store has released as pinned if a snapshot may still reference it.
func (s *treeNodes) leave(epoch uint32, bytes int) {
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
	old, epoch := &s.page(id)[id%pageNodes], &s.nodes.pages[id/pageNodes].epochs[id%pageNodes]
	if s.rollback != nil {
		s.rollback.noteNode(id, *epoch, *old)
	}
	s.leave(*epoch, cap(*old))
	s.nodes.used += int64(len(body) - len(*old))
	s.nodes.held += int64(cap(body) - cap(*old))
	*old, *epoch = body, s.index.epoch
}

func (s *treeNodes) New(body []byte, isInner bool) uint32 {
	holds := leaves
	if isInner {
		holds = inners
	}
	id := s.nodes.number(holds, s.index.epoch)
	s.Put(id, body)
	return id
}

// allocID returns the ID for a new node.
func (x *nodes) number(holds int, epoch uint32) uint32 {
	n := &x.numbers[holds]
	if k := len(n.vacant); k > 0 {
		id := n.vacant[k-1]
		n.vacant = n.vacant[:k-1]
		return id
	}
	if n.next%pageNodes == 0 {
		n.next = max(1, uint32(len(x.pages))*pageNodes)
		x.pages = append(x.pages, &nodePage{holds: holds, epoch: epoch})
		x.bodies = append(x.bodies, make([][]byte, pageNodes))
	}
	n.next++
	return n.next - 1
}

func (s *treeNodes) Free(id uint32) {
	s.Put(id, nil)
	if s.rollback != nil {
		s.rollback.freed = append(s.rollback.freed, id)
		return
	}
	s.nodes.vacate(id)
}

// freeIDs makes node IDs available for reuse.
func (x *nodes) vacate(ids ...uint32) {
	for _, id := range ids {
		n := &x.numbers[x.pages[id/pageNodes].holds]
		n.vacant = append(n.vacant, id)
	}
}

// bytes returns the memory used by the nodes and pages.
func (x *nodes) bytes() int64 {
	const pageBytes = 4 << 10
	return x.held + int64(len(x.pages))*pageBytes + int64(cap(x.numbers[leaves].vacant)+cap(x.numbers[inners].vacant))*4
}

// frozenNodes is a snapshot's read-only view of the nodes.
type frozenNodes [][][]byte

func (f frozenNodes) Node(id uint32) []byte { return f[id/pageNodes][id%pageNodes] }
func (frozenNodes) Edit(uint32) []byte      { panic("store: a snapshot is read-only") }
func (frozenNodes) Put(uint32, []byte)      { panic("store: a snapshot is read-only") }
func (frozenNodes) New([]byte, bool) uint32 { panic("store: a snapshot is read-only") }
func (frozenNodes) Free(uint32)             { panic("store: a snapshot is read-only") }

func (x *nodes) freeze() frozenNodes { return slices.Clone(x.bodies) }

// garbageTree is an unreferenced subtree. Large ones are freed incrementally, so that no single operation stalls.
type doomed struct {
	node   uint32
	height uint8
}

// reclaimStep is the number of garbage nodes that each write frees.
const reclaimStep = 16

// HasGarbageTrees reports whether Reclaim has work to do. The caller must hold the read lock.
func (s *Store) HasDoomed() bool { return len(s.doomed) > 0 }

// Reclaim frees up to limit nodes of deleted collections and reports whether more remain. The caller must hold the
// write lock.
func (s *Store) Reclaim(limit int) (more bool) {
	keeper := (*treeNodes)(s)
	for ; limit > 0 && len(s.doomed) > 0; limit-- {
		d := s.doomed[len(s.doomed)-1]
		s.doomed = s.doomed[:len(s.doomed)-1]
		if d.height > 0 {
			for _, child := range tree.Children(keeper.Node(d.node)) {
				s.doomed = append(s.doomed, doomed{child, d.height - 1})
			}
		}
		s.reclaimed(len(keeper.Node(d.node)))
		keeper.Free(d.node)
	}
	if len(s.doomed) == 0 {
		s.doomed = nil
	}
	return len(s.doomed) > 0
}
