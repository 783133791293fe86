package store

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// undoLog holds the state needed to undo the changes since Begin: each key and node as it was before its first change.
// Its cost is proportional to the data touched, however large the collections are. The allocation order of node IDs is
// not restored, because it is not observable.
type undoLog struct {
	revision, expiredKeys uint64
	events                uint64 // Feed.events at Begin
	tombstones            priorTombstones
	keys                  []priorKey
	patched               map[string]bool // keys whose current value an entry in keys relies on
	headerSaved           bool            // for the change in progress
	nodes                 []priorNode
	seen                  map[uint32]struct{} // IDs of the saved nodes
	freed                 []uint32            // nodes freed since Begin; only this log may reuse their IDs before Commit
	garbageTrees          int                 // length of Store.garbageTrees at Begin
	cleared               *table              // what Clear has replaced, if it was called
	metadata              []priorMetadata     // only of Indexes, which a flush changes together with the keys
	outer                 *undoLog            // of the enclosing Begin, if any
}

// priorKey is a saved key: its record, the bytes that a patch replaced, its header, or only its name if it did not exist.
type priorKey struct {
	name   []byte
	record record
	bytes  *priorBytes
	header *priorHeader
}

// priorHeader undoes a change that kept the value: a new expiry time or name.
type priorHeader struct {
	holder   []byte // the key that has the value after the change
	expireAt int64
	version  uint64
}

// minKeptValue is the length from which a priorHeader takes less memory than a copy of the record.
const minKeptValue = 128

// priorNode is a saved node. A nil body means that it was not in use.
type priorNode struct {
	id, epoch uint32
	body      []byte
}

// Begin starts recording undo information, until Commit or Rollback. The caller must hold the write lock continuously
// from Begin until one of them returns. Users, idempotency records and metadata other than Indexes are not rolled back.
//
// Calls may be nested. An outer Rollback also undoes the changes of inner calls that were committed.
func (s *Store) Begin() {
	s.undo = &undoLog{revision: s.revision, expiredKeys: s.expiredKeys, garbageTrees: len(s.garbageTrees), outer: s.undo}
	s.undo.events = s.Feed.events
}

// Commit keeps the changes made since Begin.
func (s *Store) Commit() {
	b := s.undo
	if s.undo = b.outer; s.undo != nil {
		s.undo.absorb(b)
	} else {
		s.nodes.freeIDs(b.freed...)
	}
}

// absorb takes over the undo information of a committed inner log.
func (l *undoLog) absorb(inner *undoLog) {
	for _, b := range inner.tombstones.buckets {
		l.tombstones.save(b)
	}
	if l.cleared == nil {
		for _, k := range inner.keys {
			l.absorbKey(k)
		}
		for _, n := range inner.nodes {
			l.saveNode(n.id, n.epoch, n.body)
		}
		l.cleared = inner.cleared
	}
	if inner.cleared != nil {
		l.freed = nil
	}
	l.freed, l.metadata = append(l.freed, inner.freed...), append(l.metadata, inner.metadata...)
}

// absorbKey adds an entry of an inner log. Entries are restored in reverse, so the oldest state of a key prevails. One that relies on the
// key's current value keeps that from being spilled, so it is dropped if this log has saved the key already.
func (l *undoLog) absorbKey(k priorKey) {
	switch {
	case k.bytes != nil:
		if l.isSaved(k.name, k.bytes.version) {
			return
		}
		l.markPatched(string(k.name))
	case k.header != nil:
		if slices.Equal(k.name, k.header.holder) && l.isSaved(k.name, k.header.version) {
			return
		}
		l.markPatched(string(k.header.holder))
	}
	l.keys = append(l.keys, k)
}

// Rollback restores the keys and the revision to their state at Begin.
func (s *Store) Rollback() {
	b := s.undo
	if s.undo = nil; b.outer != nil {
		s.undo = &undoLog{garbageTrees: math.MaxInt} // keeps the trees that the outer log may restore from being reclaimed
	}
	tombstones := b.tombstones.restored(s.tombstones) // before the keys, whose removal adds to them
	if c := b.cleared; c != nil {
		c.undo = s.undo
		s.table = *c
	}
	s.garbageTrees = s.garbageTrees[:b.garbageTrees]
	for _, n := range b.nodes {
		(*treeNodes)(&s.table).restore(n)
	}
	for i, k := range slices.Backward(b.keys) {
		b.keys[i] = priorKey{} // or all saved values would take their memory twice by the end
		if k.record != nil {
			r := k.record
			s.set(r.key(), r.storedValue(), r.storedKind(), r.expireAt(), r.version(), true)
		} else if h := k.header; h != nil {
			_, _, r := s.lookup(h.holder)
			s.set(k.name, r.storedValue(), r.storedKind(), h.expireAt, h.version, true)
		} else if k.bytes != nil {
			s.patchLarge(k.name, k.bytes.length, k.bytes.patches, k.bytes.version)
		} else {
			hash := wyhash.Sum64(k.name, s.seed)
			if n, i, r := s.find(k.name, hash); r != nil {
				s.remove(n, i, r, hash, true)
			}
		}
	}
	for _, m := range slices.Backward(b.metadata) {
		s.metadata.put(m.ns, m.name, m.value)
	}
	s.tombstones, s.undo = tombstones, b.outer
	s.revision, s.expiredKeys = b.revision, b.expiredKeys
	s.Feed.truncate(b.revision, b.events)
}

// lastingGarbage returns how many of the store's garbage trees must stay as they are. A rollback restores the nodes of the others.
func (l *undoLog) lastingGarbage() int {
	if l.cleared != nil {
		return 0
	}
	return l.garbageTrees
}

// saveKey saves a key that is about to change. old is its record, or nil if it does not exist.
func (l *undoLog) saveKey(key []byte, old record) {
	switch {
	case l.cleared != nil, l.headerSaved:
	case old == nil:
		l.keys = append(l.keys, priorKey{name: slices.Clone(key)})
	case !l.isSaved(key, old.version()):
		delete(l.patched, string(key))
		l.keys = append(l.keys, priorKey{record: slices.Clone(old[:old.size()])})
	}
}

// isSaved reports whether a rollback can restore a key without its current record, which has the given version.
func (l *undoLog) isSaved(key []byte, version uint64) bool {
	return l.cleared != nil || version > l.revision && !l.patched[string(key)]
}

// keepingValue makes a change to a key after which holder has its value, so the undo log needs no copy of it. Otherwise a script that
// only sets expiry times could double the size of the data.
func (s *Store) keepingValue(key, holder []byte, old Item, change func()) {
	l := s.undo
	// In a partial store, Adopt replaces values without saving them.
	if l == nil || len(old.Value) < minKeptValue || l.isSaved(key, old.Version) || s.partial != nil {
		change()
		return
	}
	l.keys = append(l.keys, priorKey{name: slices.Clone(key), header: &priorHeader{slices.Clone(holder), old.ExpireAt, old.Version}})
	l.markPatched(string(holder))
	l.headerSaved = true
	change()
	l.headerSaved = false
}

// saveTable saves the state that Clear is about to replace.
func (l *undoLog) saveTable(s *Store) {
	l.tombstones.saveAll(&s.tombstones)
	if l.cleared == nil {
		l.cleared = new(s.table)
	}
	l.freed = nil
}

// saveNode saves a node that is about to change, and reports whether this is its first change.
func (l *undoLog) saveNode(id, epoch uint32, body []byte) (first bool) {
	if l.cleared != nil {
		return false
	}
	if _, seen := l.seen[id]; seen {
		return false
	}
	if l.seen == nil {
		l.seen = map[uint32]struct{}{}
	}
	l.seen[id] = struct{}{}
	l.nodes = append(l.nodes, priorNode{id, epoch, body})
	return true
}

// restore reinstates a saved node.
func (t *treeNodes) restore(n priorNode) {
	body, epoch := &t.writablePage(n.id)[n.id%pageNodes], &t.nodes.pages[n.id/pageNodes].epochs[n.id%pageNodes]
	t.nodes.used += int64(len(n.body) - len(*body))
	t.nodes.allocated += int64(cap(n.body) - cap(*body))
	t.nodes.cold += coldLength(n.body) - coldLength(*body)
	*body, *epoch = n.body, n.epoch
	if n.body == nil {
		t.nodes.freeIDs(n.id)
	}
}
