package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// rollback is what it takes to undo the changes since Begin: what each key and each node was like
// before the first of them. So it costs a copy of what is touched, however large the collections are.
// The order in which nodes are numbered is not restored; nobody sees it.
type rollback struct {
	revision, ended uint64
	gone            *gone // nil: no key was deleted yet
	keys            []priorKey
	nodes           []priorNode
	seen            map[uint32]struct{} // numbers of nodes
	freed           []uint32            // nodes given up since; they are not used again before the end
	doomed          int                 // how many subtrees were given up before
	cleared         *contents           // nil: Clear was not called
}

// priorKey is a key as it was: its record, or only its name if there was none.
type priorKey struct {
	name   []byte
	record record
}

// priorNode is a node as it was; without a body it was not in use.
type priorNode struct {
	id, epoch uint32
	body      []byte
}

// contents are what Clear replaces.
type contents struct {
	index       index
	arena       arena
	compact     compaction
	expiry      expiry
	nodes       nodes
	doomed      []doomed
	collections [kinds]int
	pinned      int64
	databases   databases
	slots       slotCounts
	apart       apart
}

// Begin has the store remember what changes replace, until Commit or Rollback. All three, and what
// is between them, need the lock for writing without a break. The annex, the users and the answers
// are no part of it.
func (s *Store) Begin() {
	s.rollback = &rollback{revision: s.revision, ended: s.ended, doomed: len(s.doomed)}
}

// Commit lets the changes since Begin stay.
func (s *Store) Commit() {
	s.nodes.vacate(s.rollback.freed...)
	s.rollback = nil
}

// Rollback makes keys and revision what they were at Begin.
func (s *Store) Rollback() {
	b := s.rollback
	s.rollback = nil
	b.noteGone(&s.gone)
	if c := b.cleared; c != nil {
		s.index, s.arena, s.compact, s.expiry = c.index, c.arena, c.compact, c.expiry
		s.nodes, s.doomed, s.collections, s.pinned = c.nodes, c.doomed, c.collections, c.pinned
		s.databases, s.slots, s.apart = c.databases, c.slots, c.apart
	}
	s.doomed = s.doomed[:b.doomed]
	for _, n := range b.nodes {
		(*treeNodes)(s).restore(n)
	}
	for _, k := range slices.Backward(b.keys) {
		if k.record != nil {
			it := k.record.item()
			s.set(k.record.key(), it.Value, it.Kind, it.ExpireAt, it.Version, true)
		} else {
			hash := wyhash.Sum64(k.name, s.seed)
			if n, i, r := s.find(k.name, hash); r != nil {
				s.remove(n, i, r, hash, true)
			}
		}
	}
	s.gone = *b.gone
	s.revision, s.ended = b.revision, b.ended
	if s.history != nil {
		s.history.forgetAfter(b.revision)
	}
}

// noteKey keeps a key that is about to change, whose record is old; nil: there is none.
func (b *rollback) noteKey(key []byte, old record) {
	switch {
	case b.cleared != nil:
	case old == nil:
		b.keys = append(b.keys, priorKey{name: slices.Clone(key)})
	case old.version() <= b.revision: // else it has been changed since, and was kept then
		b.keys = append(b.keys, priorKey{record: slices.Clone(old[:old.size()])})
	}
}

func (b *rollback) noteGone(g *gone) {
	if b.gone == nil {
		b.gone = new(*g)
	}
}

// noteClear keeps what Clear is about to replace.
func (b *rollback) noteClear(s *Store) {
	b.noteGone(&s.gone)
	if b.cleared == nil {
		b.cleared = &contents{s.index, s.arena, s.compact, s.expiry, s.nodes, s.doomed, s.collections, s.pinned, s.databases, s.slots, s.apart}
	}
	b.freed = nil
}

// noteNode keeps a node that is about to change, and tells whether it is the first time.
func (b *rollback) noteNode(id, epoch uint32, body []byte) (first bool) {
	if b.cleared != nil {
		return false
	}
	if _, seen := b.seen[id]; seen {
		return false
	}
	if b.seen == nil {
		b.seen = map[uint32]struct{}{}
	}
	b.seen[id] = struct{}{}
	b.nodes = append(b.nodes, priorNode{id, epoch, body})
	return true
}

// restore gives a node the body that it had.
func (s *treeNodes) restore(n priorNode) {
	body, epoch := &s.page(n.id)[n.id%pageNodes], &s.nodes.pages[n.id/pageNodes].epochs[n.id%pageNodes]
	s.nodes.used += int64(len(n.body) - len(*body))
	s.nodes.held += int64(cap(n.body) - cap(*body))
	*body, *epoch = n.body, n.epoch
	if n.body == nil {
		s.nodes.vacate(n.id)
	}
}
