package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// nodes keeps the nodes of large collections, each in a piece of memory of its own, by
// number. They are in pages, so that a snapshot copies the head of a slice for every 128 of
// them. Number 0 is never used.
type nodes struct {
	// bodies by page. A page is a slice and no pointer to an array: to make sure that such a pointer is
	// not nil Go reads where it leads to, and that is in no cache.
	bodies  [][][]byte
	pages   []*nodePage
	numbers [2]numbers // of leaves and of inner nodes
	used    int64      // bytes in the nodes
	held    int64      // bytes that they take
}

// numbers are those that new nodes get. Inner nodes are few, and each search needs some of them: they have pages of
// their own, which stay in the processor's cache.
type numbers struct {
	vacant []uint32 // were given up
	next   uint32   // the next one of a page, if it is not the first
}

const (
	leaves = 0
	inners = 1
)

const pageNodes = 128

// nodePage has the epochs of a page and of its nodes, which are as that of a segment.
type nodePage struct {
	holds  int // leaves or inners
	epoch  uint32
	epochs [pageNodes]uint32
}

// treeNodes is a store as the keeper of its trees' nodes.
type treeNodes Store

func (s *treeNodes) Node(id uint32) []byte { return s.nodes.bodies[id/pageNodes][id%pageNodes] }

// page returns the page of a node for a change.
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

// leave takes note that the store does not need memory of an epoch any more, which a snapshot may.
func (s *treeNodes) leave(epoch uint32, bytes int) {
	if s.index.isFrozen(epoch) {
		s.pinned += int64(bytes)
	}
}

func (s *treeNodes) Put(id uint32, body []byte) {
	if old := s.Node(id); len(old) > 0 && len(body) > 0 && &old[0] == &body[0] {
		// It was changed in place, and Edit has seen to the snapshots: the epochs, which are far away, need no look.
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

// number returns one for a new node.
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

// vacate lets new nodes have some numbers.
func (x *nodes) vacate(ids ...uint32) {
	for _, id := range ids {
		n := &x.numbers[x.pages[id/pageNodes].holds]
		n.vacant = append(n.vacant, id)
	}
}

// bytes is the memory that nodes and pages take.
func (x *nodes) bytes() int64 {
	const pageBytes = 4 << 10
	return x.held + int64(len(x.pages))*pageBytes + int64(cap(x.numbers[leaves].vacant)+cap(x.numbers[inners].vacant))*4
}

// frozenNodes are the nodes as a snapshot sees them. They are not changed.
type frozenNodes [][][]byte

func (f frozenNodes) Node(id uint32) []byte { return f[id/pageNodes][id%pageNodes] }
func (frozenNodes) Edit(uint32) []byte      { panic("store: a snapshot is read-only") }
func (frozenNodes) Put(uint32, []byte)      { panic("store: a snapshot is read-only") }
func (frozenNodes) New([]byte, bool) uint32 { panic("store: a snapshot is read-only") }
func (frozenNodes) Free(uint32)             { panic("store: a snapshot is read-only") }

func (x *nodes) freeze() frozenNodes { return slices.Clone(x.bodies) }

// doomed is a subtree that nothing leads to any more. Large ones are given up in pieces, so
// that nobody waits for it.
type doomed struct {
	node   uint32
	height uint8
}

// reclaimStep is how many nodes a write gives up.
const reclaimStep = 16

// HasDoomed tells whether there is something for Reclaim. It needs the lock for reading.
func (s *Store) HasDoomed() bool { return len(s.doomed) > 0 }

// Reclaim gives up to so many nodes of deleted collections back, and tells whether there are
// more. It needs the lock for writing.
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
