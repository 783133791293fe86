package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// undoLog holds the state needed to undo the changes since Begin: each key and node as it was before its first change.
// Its cost is proportional to the data touched, however large the collections are. The allocation order of node IDs is
// not restored, because it is not observable.
type undoLog struct {
	revision, expiredKeys uint64
	tombstones            *tombstoneSummary // nil until a key is deleted
	keys                  []priorKey
	nodes                 []priorNode
	seen                  map[uint32]struct{} // IDs of the saved nodes
	freed                 []uint32            // nodes freed since Begin; their IDs are not reused before Commit
	garbageTrees          int                 // length of Store.garbageTrees at Begin
	cleared               *contents           // nil unless Clear was called
}

// priorKey is a saved key: its record, or only its name if it did not exist.
type priorKey struct {
	name   []byte
	record record
}

// priorNode is a saved node. A nil body means that it was not in use.
type priorNode struct {
	id, epoch uint32
	body      []byte
}

// contents is the state that Clear replaces.
type contents struct {
	index        index
	arena        arena
	compact      compaction
	expiry       expiry
	nodes        nodeTable
	garbageTrees []garbageTree
	collections  [kinds]int
	pinned       int64
	databases    databases
	slots        slotCounts
	foreign      foreignKeys
}

// Begin starts recording undo information, until Commit or Rollback. The caller must hold the write lock continuously
// from Begin until one of them returns. Metadata, users and idempotency records are not rolled back.
func (s *Store) Begin() {
	s.undo = &undoLog{revision: s.revision, expiredKeys: s.expiredKeys, garbageTrees: len(s.garbageTrees)}
}

// Commit keeps the changes made since Begin.
func (s *Store) Commit() {
	s.nodes.freeIDs(s.undo.freed...)
	s.undo = nil
}

// Rollback restores the keys and the revision to their state at Begin.
func (s *Store) Rollback() {
	b := s.undo
	s.undo = nil
	b.saveTombstones(&s.tombstones)
	if c := b.cleared; c != nil {
		s.index, s.arena, s.compact, s.expiry = c.index, c.arena, c.compact, c.expiry
		s.nodes, s.garbageTrees, s.collections, s.pinned = c.nodes, c.garbageTrees, c.collections, c.pinned
		s.databases, s.slots, s.foreign = c.databases, c.slots, c.foreign
	}
	s.garbageTrees = s.garbageTrees[:b.garbageTrees]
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
	s.tombstones = *b.tombstones
	s.revision, s.expiredKeys = b.revision, b.expiredKeys
	if s.history != nil {
		s.history.truncateAfter(b.revision)
	}
}

// saveKey saves a key that is about to change. old is its record, or nil if it does not exist.
func (b *undoLog) saveKey(key []byte, old record) {
	switch {
	case b.cleared != nil:
	case old == nil:
		b.keys = append(b.keys, priorKey{name: slices.Clone(key)})
	case old.version() <= b.revision: // otherwise it has changed since Begin and is already saved
		b.keys = append(b.keys, priorKey{record: slices.Clone(old[:old.size()])})
	}
}

func (b *undoLog) saveTombstones(g *tombstoneSummary) {
	if b.tombstones == nil {
		b.tombstones = new(*g)
	}
}

// saveContents saves the state that Clear is about to replace.
func (b *undoLog) saveContents(s *Store) {
	b.saveTombstones(&s.tombstones)
	if b.cleared == nil {
		b.cleared = &contents{s.index, s.arena, s.compact, s.expiry, s.nodes, s.garbageTrees, s.collections, s.pinned, s.databases, s.slots, s.foreign}
	}
	b.freed = nil
}

// saveNode saves a node that is about to change, and reports whether this is its first change.
func (b *undoLog) saveNode(id, epoch uint32, body []byte) (first bool) {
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

// restore reinstates a saved node.
func (s *treeNodes) restore(n priorNode) {
	body, epoch := &s.writablePage(n.id)[n.id%pageNodes], &s.nodes.pages[n.id/pageNodes].epochs[n.id%pageNodes]
	s.nodes.used += int64(len(n.body) - len(*body))
	s.nodes.allocated += int64(cap(n.body) - cap(*body))
	*body, *epoch = n.body, n.epoch
	if n.body == nil {
		s.nodes.freeIDs(n.id)
	}
}
