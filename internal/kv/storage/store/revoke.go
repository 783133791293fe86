package store

import (
	"errors"
	"slices"
	"sync/atomic"
)

// A write copies whatever it changes while a snapshot shares it, so one log entry can double the memory of a store. A replica cannot refuse
// an entry, and only the replica knows that it has a snapshot. So the snapshot yields: the store revokes it in the middle of the entry, and
// its owner starts again later.
//
// A revoked snapshot loses its references, which lets the store and the garbage collector free the old records. The store still modifies
// nothing in place until the snapshot is released, so its reader can finish the record that it holds.

// ErrRevoked is the error for writing a snapshot that the store has revoked; see LimitCopies.
var ErrRevoked = errors.New("the snapshot was given up, because writes needed its memory")

// frozenTable is a snapshot's only way to its records and tree nodes. It implements tree.Nodes. Once it is revoked, its methods panic
// with a readFailure.
type frozenTable struct{ memory atomic.Pointer[frozenMemory] }

type frozenMemory struct {
	chunks [][]byte
	nodes  [][][]byte // like nodeTable.bodies
}

func newFrozenTable(chunks [][]byte, nodes [][][]byte) *frozenTable {
	f := new(frozenTable)
	f.memory.Store(&frozenMemory{chunks, nodes})
	return f
}

func (f *frozenTable) load() *frozenMemory {
	m := f.memory.Load()
	if m == nil {
		panic(readFailure{ErrRevoked})
	}
	return m
}

// record is like arena.record.
func (f *frozenTable) record(l location) record {
	data := f.load().chunks[l.chunk()]
	if data == nil {
		return nil
	}
	return data[l.offset():]
}

func (f *frozenTable) Node(id uint32) []byte { return f.load().nodes[id/pageNodes][id%pageNodes] }
func (*frozenTable) Edit(uint32) []byte      { panic("store: a snapshot is read-only") }
func (*frozenTable) Put(uint32, []byte)      { panic("store: a snapshot is read-only") }
func (*frozenTable) New([]byte, bool) uint32 { panic("store: a snapshot is read-only") }
func (*frozenTable) Free(uint32)             { panic("store: a snapshot is read-only") }

// holders tracks the open snapshots that keep the memory of a table from being freed. A rollback does not restore it.
type holders struct {
	tables    []*frozenTable
	isLimited bool
	limit     int64 // of table.footprint
}

// freeze returns the view for a new snapshot, which must be passed to unfreeze later.
func (tb *table) freeze() *frozenTable {
	chunks := make([][]byte, len(tb.arena.chunks))
	for n := range chunks {
		chunks[n] = tb.arena.chunks[n].data
	}
	f := newFrozenTable(chunks, slices.Clone(tb.nodes.bodies))
	if tb.holders == nil {
		tb.holders = new(holders)
	}
	tb.holders.tables = append(tb.holders.tables, f)
	tb.index.epoch++
	tb.index.snapshots++
	tb.compact.victim = 0 // the snapshot now pins that chunk
	return f
}

func (tb *table) unfreeze(f *frozenTable) {
	tb.holders.tables = slices.DeleteFunc(tb.holders.tables, func(t *frozenTable) bool { return t == f })
	tb.index.snapshots--
	if tb.index.snapshots == 0 {
		tb.index.copied = 0
	}
	if !tb.hasHolders() {
		tb.pinned = 0
	}
	tb.compact.notBefore = 0
}

// hasHolders reports whether a snapshot is open and has not been revoked.
func (tb *table) hasHolders() bool { return tb.holders != nil && len(tb.holders.tables) > 0 }

// isHeld reports whether dropping memory from an epoch would not free it, because of a snapshot.
func (tb *table) isHeld(epoch uint32) bool { return tb.hasHolders() && epoch < tb.index.epoch }

// footprint returns the memory of the records and tree nodes, including those that only snapshots still use.
func (tb *table) footprint() int64 { return tb.arena.allocated + tb.nodes.allocated + tb.pinned }

// LimitCopies makes the store revoke its open snapshots as soon as it needs more than room additional bytes. The limit lasts until the next
// call, and 0 removes it. The caller must hold the write lock.
func (s *Store) LimitCopies(room int64) {
	if s.holders != nil {
		s.holders.isLimited = room > 0
		s.holders.limit = s.footprint() + room
	}
	if s.Incoming.store != nil {
		s.Incoming.store.LimitCopies(room)
	}
}

// countSaved is called for a record that is replaced or deleted. If a rollback has a copy of it, a snapshot makes that take memory twice.
func (tb *table) countSaved(l location, r record) {
	if tb.undo != nil && !tb.undo.headerSaved && tb.isHeld(tb.arena.chunks[l.chunk()].epoch) {
		tb.holders.limit -= int64(r.size())
	}
}

// enforceCopyLimit revokes the open snapshots if the table has exceeded the limit of LimitCopies.
func (tb *table) enforceCopyLimit() {
	if !tb.hasHolders() || !tb.holders.isLimited || tb.footprint() <= tb.holders.limit {
		return
	}
	for _, f := range tb.holders.tables {
		f.memory.Store(nil)
	}
	tb.holders.tables = nil
	tb.pinned, tb.compact.notBefore = 0, 0
}
