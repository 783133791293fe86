package store

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// A split moves some of a store's keys to a new store without copying them. Each store takes the chunks that hold
// records of its slots; see slotGroups. Initially the two share the whole index, all tree nodes, and the few chunks
// with records of both. The shared memory is copy-on-write, as for a snapshot, but permanently. Prune then
// incrementally removes the other store's keys, called foreign keys. Foreign keys are not observable: they are excluded
// from counts, snapshots and Hash.

// splitLeftovers tracks the keys that remain in a store after a split assigned them to another.
type splitLeftovers struct {
	own   ring.Range // the slots that this store owns
	keys  int        // number of foreign keys
	bytes int64      // their estimated size in the chunks and nodes that the store still has
	next  uint32     // next segment to prune
	// ownCold is the estimated size of the store's own cold data.
	ownCold int64
	// With tiering, tableBytes is their estimated share of the node table and of the leaves' stubs, and nodes counts the nodes of the trees
	// that have been pruned since the last PackNodes.
	tableBytes int64
	nodes      int
}

// remain reports whether the store still holds memory for foreign keys, so that its own size is only an estimate.
func (k *splitLeftovers) remain() bool { return k.keys > 0 || k.bytes > 0 || k.tableBytes > 0 }

// has reports whether a key is foreign.
func (k *splitLeftovers) has(key []byte) bool { return k.keys > 0 && !k.own.Has(ring.Slot(key)) }

// SetSlots sets the slot range that the store owns and the number of times it has been split. The caller must hold the
// write lock.
func (s *Store) SetSlots(own ring.Range, splits int) { s.splitLeftovers.own, s.splits = own, splits }

// Owns reports whether a key's slot belongs to the store, whether or not the key exists. The caller must hold the read
// lock.
func (s *Store) Owns(key []byte) bool { return s.splitLeftovers.own.Has(ring.Slot(key)) }

// OwnsAllSlots reports whether every key belongs to the store. The caller must hold the read lock.
func (s *Store) OwnsAllSlots() bool { return s.splitLeftovers.own == ring.AllSlots }

// Splits returns the number of times the store has been split. The caller must hold the read lock.
func (s *Store) Splits() int { return s.splits }

// slotCounts holds the number of keys in each hash slot, excluding keys of single-partition databases. It is paged,
// because most partitions own only a few adjacent slots.
type slotCounts [ring.Slots / slotsInPage]*[slotsInPage]uint32

const slotsInPage = 256

func (c *slotCounts) add(slot uint16, n int) {
	page := &c[slot/slotsInPage]
	if *page == nil {
		*page = new([slotsInPage]uint32)
	}
	(*page)[slot%slotsInPage] += uint32(n)
}

// memory returns the memory used by the counts, in bytes.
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

// Split restricts the store to the slots in own and returns a new store with the keys in others.
//
// Both stores continue from the current revision, and both keep the tombstone summary and the Inherited kinds of
// metadata. The other kinds stay in this store. So does the history, which gains a change naming the child
// partition into. The cost is proportional only to the number of segments, chunks and pages, except as described at
// finishSplit. The caller must hold the write lock.
func (s *Store) Split(own, others ring.Range, into uint32) *Store {
	s.finishSplit()
	s.revision++
	if s.history != nil {
		s.history.add(ChangeSplit, String, s.revision, nil, nil, int64(into))
	}
	// Chunks older than this epoch may be referenced by snapshots or by the stores of earlier splits.
	privateEpoch := s.index.splitEpoch
	if s.index.snapshots > 0 {
		privateEpoch = s.index.epoch
	}
	s.index.epoch++
	s.index.splitEpoch = s.index.epoch
	s.compact.victim, s.compact.notBefore = 0, 0
	t := New(s.seed)
	t.table, t.Tiering.tier, t.revision, t.startRevision = s.table.clone(), s.Tiering.tier.clone(), s.revision, s.revision
	t.tombstones, t.idempotency, t.blocks = s.tombstones, s.idempotency.clone(), s.blocks.clone()
	if s.Evictor != nil {
		t.replaceEvictor(s.Evictor, s.Evictor.policies)
	}
	t.expiry.position, t.expiry.sweptEarliest = 0, noExpiry
	t.metadata.copyFrom(&s.metadata, func(k MetadataKind) bool { return k.Inherited })
	if s.history != nil {
		t.KeepHistory(s.history.limit)
		t.SetHistoryLimit(s.HistoryLimit())
	}
	s.restrictTo(own, privateEpoch)
	t.restrictTo(others, privateEpoch)
	s.splits++
	return t
}

// restrictTo marks all keys outside own as foreign. Chunks from privateEpoch on are not shared with any snapshot or
// earlier split.
func (s *Store) restrictTo(own ring.Range, privateEpoch uint32) {
	before, bytes, cold := s.Len(), s.Bytes(), s.Tiering.ColdBytes()
	for slot := range ring.Slots {
		if page := s.slots[slot/slotsInPage]; page != nil && !own.Has(uint16(slot)) {
			s.splitLeftovers.keys += int(page[slot%slotsInPage])
			page[slot%slotsInPage] = 0
		}
	}
	for number := range s.databases {
		if d := &s.databases[number]; !own.Has(ring.Slot(ring.Anchor(number))) {
			s.splitLeftovers.keys += d.Keys
			s.expiry.subtract(&d.expirySum)
			*d = DatabaseKeys{}
		}
	}
	s.splitLeftovers.own, s.splitLeftovers.next = own, 0
	exclusiveBytes := s.keepChunks(own, privateEpoch)
	// Assume that the store's share of the shared bytes equals its share of the keys.
	share := func(total int64) int64 { return int64(float64(total) * float64(s.Len()) / float64(max(before, 1))) }
	s.splitLeftovers.bytes = max(0, s.arena.live+s.nodes.used-max(share(bytes), exclusiveBytes))
	s.splitLeftovers.ownCold = share(cold)
	if table := s.nodes.bytes() - s.nodes.used; s.Tiering.tier != nil {
		s.splitLeftovers.tableBytes = table - share(max(table-s.splitLeftovers.tableBytes, 0))
	}
	s.arena.groups = groupsOf(own)
	s.arena.groups.resize(s.Len(), s.arena.live)
	s.endPruning()
}

// keepChunks drops the chunks with no records in own, and returns the live bytes of the chunks that have only such
// records.
func (s *Store) keepChunks(own ring.Range, privateEpoch uint32) (exclusiveBytes int64) {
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
			exclusiveBytes += c.liveBytes()
			if c.epoch >= privateEpoch {
				c.epoch = s.index.epoch // its records may be modified in place
			}
		}
	}
	return exclusiveBytes
}

// clone returns a table that shares the records, index entries and nodes of this one.
func (tb *table) clone() table {
	return table{
		seed: tb.seed, index: tb.index.clone(), arena: tb.arena.clone(), nodes: tb.nodes.clone(), garbageTrees: slices.Clone(tb.garbageTrees),
		expiry: tb.expiry, collections: tb.collections, databases: tb.databases, slots: tb.slots.clone(), splitLeftovers: tb.splitLeftovers,
	}
}

// clone returns an index that shares the slots of its segments with this one.
func (x *index) clone() index {
	c := *x
	c.directory, c.segments, c.vacant = slices.Clone(x.directory), slices.Clone(x.segments), slices.Clone(x.vacant)
	c.snapshots, c.copied = 0, 0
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

func (t *nodeTable) clone() nodeTable {
	c := *t
	c.bodies, c.pages = slices.Clone(t.bodies), make([]*nodePage, len(t.pages))
	for i := range c.ids {
		c.ids[i].vacant = slices.Clone(t.ids[i].vacant)
	}
	for i, p := range t.pages {
		copied := *p
		c.pages[i] = &copied
	}
	return c
}

func (l *idempotencyLog) clone() idempotencyLog {
	c := *l
	c.chunks, c.index = slices.Clone(l.chunks), maps.Clone(l.index)
	for i := range c.chunks {
		c.chunks[i].buf = slices.Clip(c.chunks[i].buf) // the original appends into the spare capacity
	}
	return c
}
