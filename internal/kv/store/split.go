package store

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/ring"
)

// A store gives a part of its keys to a new one in no time. Each takes the chunks that have records of its slots; see
// groups. Both have the whole index at first, the nodes of all trees and the few chunks with records of both, in the same
// memory. That is copied before either changes it, as for a snapshot, but for good, and Prune takes out step by step what is
// the other's. Nobody can tell from outside: what is not a store's own counts for nothing, is in no snapshot and in no Hash.

// apart is what a store has of the other part.
type apart struct {
	own   ring.Range // the slots whose keys are the store's own
	keys  int        // how many others there are
	bytes int64      // about what they take of chunks and nodes that the store still has
	next  uint32     // the segment where Prune goes on
}

// has tells whether a key is not the store's own.
func (a *apart) has(key []byte) bool { return a.keys > 0 && !a.own.Has(ring.Slot(key)) }

// ownRecord returns the record of an entry, or nil if the entry is empty or another store's.
func (s *Store) ownRecord(e entry) record {
	if e == 0 {
		return nil
	}
	if r := s.arena.record(e.location()); r != nil && !s.apart.has(r.key()) {
		return r
	}
	return nil
}

// SetSlots says which slots the store is for, and how often it was split. It needs the lock for writing.
func (s *Store) SetSlots(own ring.Range, splits int) { s.apart.own, s.splits = own, splits }

// Has tells whether the store is for a key, be it there or not. It needs the lock for reading.
func (s *Store) Has(key []byte) bool { return s.apart.own.Has(ring.Slot(key)) }

// Splits returns how often the store was split. It needs the lock for reading.
func (s *Store) Splits() int { return s.splits }

// slotCounts is how many keys there are in each slot, but for those of whole databases. Most partitions have
// few neighbouring slots, so they are in pages.
type slotCounts [ring.Slots / slotsInPage]*[slotsInPage]uint32

const slotsInPage = 256

func (c *slotCounts) add(slot uint16, n int) {
	page := &c[slot/slotsInPage]
	if *page == nil {
		*page = new([slotsInPage]uint32)
	}
	(*page)[slot%slotsInPage] += uint32(n)
}

// memory returns the bytes that the counts take.
func (c *slotCounts) memory() (bytes int64) {
	for _, page := range c {
		if page != nil {
			bytes += slotsInPage * 4
		}
	}
	return bytes
}

func (c *slotCounts) clone() (out slotCounts) {
	for i, page := range c {
		if page != nil {
			copied := *page
			out[i] = &copied
		}
	}
	return out
}

// Split returns a new store that has the keys in some slots, and this one has only those in others. Revisions
// go on from where they are in both, and so does what is remembered of deleted keys and of answers. Scripts and
// settings are in both, too; users and transactions stay. The changes before stay as well, with one that names the
// partition which the new store is for. It takes time for the lists of segments, chunks and pages only. It needs the lock
// for writing.
func (s *Store) Split(own, others ring.Range, into uint32) *Store {
	s.revision++
	if s.history != nil {
		s.history.note(ChangeSplit, String, s.revision, nil, nil, int64(into))
	}
	// Snapshots and the stores of earlier splits may look into chunks that are older.
	unseen := s.index.lent
	if s.index.shared > 0 {
		unseen = s.index.epoch
	}
	s.index.epoch++
	s.index.lent = s.index.epoch
	s.compact.victim, s.compact.notBefore = 0, 0
	t := &Store{
		index: s.index.clone(), arena: s.arena.clone(), nodes: s.nodes.clone(), expiry: s.expiry, gone: s.gone,
		answers: s.answers.clone(), doomed: slices.Clone(s.doomed), seed: s.seed, revision: s.revision, born: s.revision,
		collections: s.collections, databases: s.databases, slots: s.slots.clone(),
		apart: s.apart, // what is left of the last split
	}
	t.expiry.position, t.expiry.sweep = 0, noExpiry
	t.annex.takeFrom(&s.annex, Scripts, Libraries, Settings, Evaluated)
	if s.history != nil {
		t.KeepHistory(s.history.limit)
	}
	s.keep(own, unseen)
	t.keep(others, unseen)
	s.splits++
	return t
}

// keep makes only the keys in some slots the store's own. Nobody else has looked into chunks from epoch unseen on.
func (s *Store) keep(own ring.Range, unseen uint32) {
	before, bytes := s.Len(), s.Bytes()
	for slot := range ring.Slots {
		if page := s.slots[slot/slotsInPage]; page != nil && !own.Has(uint16(slot)) {
			s.apart.keys += int(page[slot%slotsInPage])
			page[slot%slotsInPage] = 0
		}
	}
	for number := range s.databases {
		if d := &s.databases[number]; !own.Has(ring.Slot(ring.Anchor(number))) {
			s.apart.keys += d.Keys
			s.expiry.subtract(&d.times)
			*d = DatabaseKeys{}
		}
	}
	s.apart.own, s.apart.next = own, 0
	alone := s.keepChunks(own, unseen)
	// Of the rest it has about as much as it has of the keys.
	share := int64(float64(bytes) * float64(s.Len()) / float64(max(before, 1)))
	s.apart.bytes = max(0, s.arena.live+s.nodes.used-max(share, alone))
	s.arena.groups = groupsOf(own)
	s.arena.groups.fit(s.Len(), s.arena.live)
	s.endPruning()
}

// keepChunks drops the chunks without records of some slots, and returns the live bytes of those that have no others.
func (s *Store) keepChunks(own ring.Range, unseen uint32) (alone int64) {
	for n := range s.arena.chunks {
		switch c := &s.arena.chunks[n]; {
		case c.data == nil:
		case c.isOutside(own):
			if c.tally != nil {
				s.expiry.subtract(&c.tally.times)
				for kind, count := range c.tally.collections {
					s.collections[kind] -= int(count)
				}
			}
			s.arena.drop(uint32(n))
		case c.isWithin(own):
			alone += c.liveBytes()
			if c.epoch >= unseen {
				c.epoch = s.index.epoch // its records can be changed where they are
			}
		}
	}
	return alone
}

// clone returns an index that shares the slots of its segments with this one.
func (x *index) clone() index {
	c := *x
	c.directory, c.segments, c.vacant = slices.Clone(x.directory), slices.Clone(x.segments), slices.Clone(x.vacant)
	c.shared, c.copied = 0, 0
	return c
}

// clone returns an arena with the same chunks.
func (a *arena) clone() arena {
	c := *a
	c.chunks, c.vacant = slices.Clone(a.chunks), slices.Clone(a.vacant)
	for n := range c.chunks {
		if t := c.chunks[n].tally; t != nil {
			c.chunks[n].tally = new(*t)
		}
	}
	return c
}

func (x *nodes) clone() nodes {
	c := *x
	c.bodies, c.pages = slices.Clone(x.bodies), make([]*nodePage, len(x.pages))
	for i := range c.numbers {
		c.numbers[i].vacant = slices.Clone(x.numbers[i].vacant)
	}
	for i, p := range x.pages {
		copied := *p
		c.pages[i] = &copied
	}
	return c
}

func (m *answers) clone() answers {
	c := *m
	c.chunks, c.index = slices.Clone(m.chunks), maps.Clone(m.index)
	for i := range c.chunks {
		c.chunks[i].buf = slices.Clip(c.chunks[i].buf) // behind it this one writes
	}
	return c
}

// takeFrom puts the documents of some shelves of another annex into an empty one.
func (a *annex) takeFrom(from *annex, shelves ...Shelf) {
	for _, shelf := range shelves {
		for name, document := range from.shelves[shelf] {
			a.put(shelf, name, document)
		}
	}
}
