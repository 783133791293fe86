package wal

import (
	"fmt"
	"sync"
)

// Group is one partition's view of the log: its entries and its snapshot. Appended writes are visible immediately,
// whether or not they are durable yet. Its methods are safe for concurrent use.
//
//	snapshot index            (entries up to here pin no segment,
//	       |                   but can be read while they exist)
//	 first v                                                  last
//	  |----.-------------------|==============================|
//	    locations in segment files      entries in memory
//	                           tailFirst
type Group struct {
	log       *Log
	partition uint32

	mu            sync.RWMutex
	generation    uint64 // incremented when all entries are dropped, to invalidate in-flight writes
	replica       uint64
	tombstone     uint64
	snapshot      *SnapshotRef
	durableIndex  uint64 // index of the newest snapshot that is on stable storage
	truncations   uint64 // number of writes that dropped entries
	pinnedSegment uint32 // segment that holds dropped entries, or 0
	pinnedBy      uint64 // the truncation that releases the pin once it is durable
	archived      uint64 // index of the last archived entry
	replicated    uint64 // index of the last entry that a standby cluster has
	first         uint64 // index of the first entry that can be read
	terms         []termRun
	onDisk        queue[location] // entries from first to tailFirst-1
	tail          queue[tailEntry]
	tailFirst     uint64
}

// termRun is a run of consecutive entries with the same term. Runs are sorted by index. The first run starts at
// first-1, the entry that precedes the log; its term is 0 if replay did not see that entry.
type termRun struct{ from, term uint64 }

// location is the position and payload length of an entry's record.
type location struct{ segment, offset, length uint32 } // segment 0: not written yet

type tailEntry struct {
	Entry
	at location
}

// tailOverhead is the memory in bytes that a cached entry uses in addition to its data.
const tailOverhead = 64

func newGroup(l *Log, partition uint32) *Group {
	g := &Group{log: l, partition: partition}
	g.reset(1, 0)
	return g
}

// FirstIndex returns the index of the oldest entry that can be read, which is one
// above LastIndex if there is none.
func (g *Group) FirstIndex() uint64 {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.first
}

// LastIndex returns the index of the newest entry, or of the snapshot if no entry follows it.
func (g *Group) LastIndex() uint64 {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.last()
}

// Replica returns the ID of the partition's current replica, or 0.
func (g *Group) Replica() uint64 {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.replica
}

// Snapshot returns the newest snapshot, or nil. The caller must not modify it.
func (g *Group) Snapshot() *SnapshotRef {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.snapshot
}

// Term returns the term of an entry between FirstIndex and LastIndex, or of the preceding entry if its term is known.
// Otherwise it returns ErrCompacted or ErrUnavailable.
func (g *Group) Term(index uint64) (uint64, error) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if index > g.last() {
		return 0, ErrUnavailable
	}
	if index+1 >= g.first {
		if term := g.term(index); term != 0 || index == 0 || index >= g.first {
			return term, nil
		}
	}
	if g.snapshot != nil && g.snapshot.Index == index {
		return g.snapshot.Term, nil
	}
	return 0, ErrCompacted
}

func (g *Group) last() uint64 { return g.tailFirst + uint64(g.tail.len()) - 1 }

func (g *Group) term(index uint64) uint64 {
	for i := len(g.terms) - 1; i > 0; i-- {
		if g.terms[i].from <= index {
			return g.terms[i].term
		}
	}
	return g.terms[0].term
}

// reset drops all entries. The next entry will have the index first and follow an entry of previousTerm.
func (g *Group) reset(first, previousTerm uint64) {
	g.releaseTailBytes(g.tail.view())
	g.generation++
	g.first, g.tailFirst = first, first
	g.onDisk.reset()
	g.tail.reset()
	g.terms = append(g.terms[:0], termRun{first - 1, previousTerm})
}

// releaseTailBytes subtracts entries from the log's memory accounting.
func (g *Group) releaseTailBytes(es []tailEntry) {
	n := 0
	for i := range es {
		n += len(es[i].Data) + tailOverhead
	}
	g.log.tailBytes.Add(int64(-n))
}

// pinForTruncation must be called before a write drops entries. Replay needs those entries until the write is durable,
// so their segment must not be deleted before then.
func (g *Group) pinForTruncation() {
	g.truncations++
	segment, _, ok := g.oldestNeededLocked()
	if !ok && g.tail.len() > 0 { // they will be written to the newest segment or a later one
		segment, ok = g.log.newest.Load(), true
	}
	if ok {
		g.pinnedSegment, g.pinnedBy = segment, g.truncations
	}
}

// markDurable records that all truncations up to the given one are durable. If index is not 0, so is the snapshot at
// that index in the given generation.
func (g *Group) markDurable(truncations, generation, index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pinnedBy <= truncations {
		g.pinnedSegment = 0
	}
	if g.generation == generation {
		g.durableIndex = max(g.durableIndex, index)
	}
}

// admit validates a write against the current replica and applies everything except its entries. It returns false if
// the write must be dropped.
func (g *Group) admit(w *Write) bool {
	if w.Tombstone == 0 && w.Create == nil && (w.Replica != g.replica || g.replica == 0) {
		return false
	}
	if w.Create != nil && (w.Replica == 0 || w.Replica < max(g.tombstone, w.Tombstone)) {
		return false
	}
	if w.Tombstone != 0 || w.Create != nil {
		g.pinForTruncation()
	}
	if w.Tombstone != 0 {
		g.tombstone = max(g.tombstone, w.Tombstone)
		g.startReplica(0)
	}
	if w.Create != nil {
		g.startReplica(w.Replica)
	}
	if s := w.Snapshot; s != nil {
		if s.dropsEntries(g.last()) {
			g.pinForTruncation()
			g.reset(s.Index+1, s.Term)
		}
		g.snapshot = s
	}
	return true
}

// startReplica resets the group for a new replica, or for none if the ID is 0.
func (g *Group) startReplica(replica uint64) {
	g.reset(1, 0)
	g.replica, g.snapshot, g.durableIndex = replica, nil, 0
}

// append adds entries that are not yet written. It panics if they would leave a gap, which is a caller bug that could
// not be repaired later.
func (g *Group) append(es []Entry) {
	if len(es) == 0 {
		return
	}
	if es[0].Index > g.last()+1 {
		panic(fmt.Sprintf("wal: partition %d: entry %d appended after entry %d", g.partition, es[0].Index, g.last()))
	}
	if es[0].Index <= g.last() {
		g.pinForTruncation()
		g.truncateFrom(es[0].Index)
	}
	n := 0
	for i := range es {
		if es[i].Index != es[0].Index+uint64(i) {
			panic(fmt.Sprintf("wal: partition %d: entry %d appended after entry %d", g.partition, es[i].Index, es[i-1].Index))
		}
		g.pushTerm(es[i].Index, es[i].Term)
		g.tail.push(tailEntry{Entry: es[i]})
		n += len(es[i].Data) + tailOverhead
	}
	g.log.tailBytes.Add(int64(n))
}

func (g *Group) pushTerm(index, term uint64) {
	if g.terms[len(g.terms)-1].term != term {
		g.terms = append(g.terms, termRun{index, term})
	}
}

// truncateFrom drops the entry at index and all later ones.
func (g *Group) truncateFrom(index uint64) {
	if index > g.last() {
		return
	}
	if index < g.first {
		g.reset(index, 0)
		return
	}
	for len(g.terms) > 1 && g.terms[len(g.terms)-1].from >= index {
		g.terms = g.terms[:len(g.terms)-1]
	}
	if index < g.tailFirst {
		g.releaseTailBytes(g.tail.view())
		g.tail.reset()
		g.onDisk.keep(int(index - g.first))
		g.tailFirst = index
		return
	}
	keep := int(index - g.tailFirst)
	g.releaseTailBytes(g.tail.view()[keep:])
	g.tail.keep(keep)
}

// setLocations records where appended entries were written.
func (g *Group) setLocations(generation uint64, es []Entry, at []location) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if generation != g.generation {
		return
	}
	for i := range es {
		// An entry that has been overwritten in the meantime has a different term.
		if j := es[i].Index - g.tailFirst; j < uint64(g.tail.len()) && g.tail.at(int(j)).Term == es[i].Term {
			g.tail.at(int(j)).at = at[i]
		}
	}
}

// appendReplayed adds an entry found during replay.
func (g *Group) appendReplayed(index, term uint64, at location) {
	g.truncateFrom(index)
	g.pushTerm(index, term)
	g.onDisk.push(at)
	g.tailFirst++
}

// evict drops the older half of the cached entries from memory, stopping at the first one that is not yet written.
func (g *Group) evict() {
	g.mu.Lock()
	defer g.mu.Unlock()
	half := (g.tail.len() + 1) / 2
	n := 0
	for n < half && g.tail.at(n).at.segment != 0 {
		g.onDisk.push(g.tail.at(n).at)
		n++
	}
	g.releaseTailBytes(g.tail.view()[:n])
	g.tail.drop(n)
	g.tailFirst += uint64(n)
}

// EvictCache drops all written entries from memory. They are rarely needed once a burst of writes is over, and can
// still be read from disk.
func (l *Log) EvictCache() {
	for before := int64(-1); l.tailBytes.Load() != before; {
		before = l.tailBytes.Load()
		for _, g := range l.allGroups() {
			g.evict()
		}
	}
}

// oldestNeeded returns the position of the oldest entry of this partition that replay would need. Entries that are not
// yet written need no segment.
func (g *Group) oldestNeeded() (segment, offset uint32, ok bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.oldestNeededLocked()
}

func (g *Group) oldestNeededLocked() (segment, offset uint32, ok bool) {
	index := max(g.durableIndex+1, g.first)
	var at location
	switch {
	case index > g.last():
	case index < g.tailFirst:
		at = *g.onDisk.at(int(index - g.first))
	default:
		at = g.tail.at(int(index - g.tailFirst)).at
	}
	if g.pinnedSegment != 0 && (at.segment == 0 || g.pinnedSegment < at.segment) {
		return g.pinnedSegment, 0, true
	}
	return at.segment, at.offset, at.segment != 0
}

// dropThrough drops the entries up to a snapshot's index, which must not exceed the last index. It takes the term from
// the snapshot, because the stored entry may have been overwritten by one that was lost.
func (g *Group) dropThrough(index, term uint64) {
	if index+1 < g.first {
		return
	}
	g.dropFirst(int(min(index+1, g.tailFirst)-g.first), int(max(index+1, g.tailFirst)-g.tailFirst), term)
}

// release drops the entries in segments up to the given one, which is about to be deleted.
func (g *Group) release(segment uint32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := 0
	for n < g.onDisk.len() && g.onDisk.at(n).segment <= segment {
		n++
	}
	inTail := 0
	if n == g.onDisk.len() {
		for inTail < g.tail.len() {
			at := g.tail.at(inTail).at
			if at.segment == 0 || at.segment > segment {
				break
			}
			inTail++
		}
	}
	if n+inTail == 0 {
		return
	}
	g.dropFirst(n, inTail, g.term(g.first+uint64(n+inTail)-1))
}

// dropFirst drops the oldest entries: onDisk of those on disk only, then inTail of the cached ones. term is the term of
// the last entry dropped.
func (g *Group) dropFirst(onDisk, inTail int, term uint64) {
	first := g.first + uint64(onDisk+inTail)
	for len(g.terms) > 1 && g.terms[1].from < first {
		g.terms = append(g.terms[:0], g.terms[1:]...)
	}
	g.terms[0] = termRun{first - 1, term}
	g.onDisk.drop(onDisk)
	g.releaseTailBytes(g.tail.view()[:inTail])
	g.tail.drop(inTail)
	g.first = first
	g.tailFirst = max(g.tailFirst, first)
}
