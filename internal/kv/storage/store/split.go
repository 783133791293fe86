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

// Slots knows which hash slots a store owns. After a split, it hides the foreign keys and prunes them (prune.go).
type Slots struct {
	keys    *table
	tiering *Tiering
	extent  ring.Extent
	next    uint32 // next segment to prune
}

// Set sets the slot range that the store owns, and its extent. The caller must hold the write lock.
func (sl *Slots) Set(own ring.Range, e ring.Extent) { sl.keys.splitLeftovers.own, sl.extent = own, e }

// Range returns the slots that the store owns, or none if they were never set. The caller must hold the read lock.
func (sl *Slots) Range() ring.Range { return sl.keys.splitLeftovers.own }

// Owns reports whether a key's slot belongs to the store, whether or not the key exists. The caller must hold the read
// lock.
func (sl *Slots) Owns(key []byte) bool { return sl.keys.splitLeftovers.own.Has(ring.Slot(key)) }

// OwnsAll reports whether every key belongs to the store. The caller must hold the read lock.
func (sl *Slots) OwnsAll() bool { return sl.keys.splitLeftovers.own == ring.AllSlots }

// Extent returns the extent of the store's slots, or Frozen. The caller must hold the read lock.
func (sl *Slots) Extent() ring.Extent { return sl.extent }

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

func (c *slotCounts) freeEmptyPages() {
	for i, page := range c {
		if page != nil && *page == ([slotsInPage]uint32{}) {
			c[i] = nil
		}
	}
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
	s.Feed.keep(ChangeSplit, String, nil, nil, int64(into))
	s.announce(Change{Kind: ChangeSplit, Into: into}, others)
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
	s.swap.Add(t)
	t.tombstones, t.requests, t.blocks = s.tombstones, s.requests.clone(), s.blocks.clone()
	if s.Evictor != nil {
		t.replaceEvictor(s.Evictor, s.Evictor.policies)
	}
	t.expiry.position, t.expiry.sweptEarliest = 0, noExpiry
	t.metadata.copyFrom(&s.metadata, func(k MetadataKind) bool { return k.Inherited })
	if s.Feed.history != nil {
		t.Feed.KeepHistory(s.Feed.history.limit)
		t.Feed.SetHistoryLimit(s.Feed.HistoryLimit())
	}
	s.Slots.extent, t.Slots.extent = s.Slots.extent.Resized(ring.Range{First: own.First, End: others.End}, own), ring.ChildExtent(others)
	s.Slots.restrictTo(own, privateEpoch)
	t.Slots.restrictTo(others, privateEpoch)
	return t
}

// restrictTo marks all keys outside own as foreign. Chunks from privateEpoch on are not shared with any snapshot or
// earlier split.
func (sl *Slots) restrictTo(own ring.Range, privateEpoch uint32) {
	before, bytes, cold := sl.keys.Len(), sl.keys.Bytes(), sl.tiering.ColdBytes()
	for slot := range ring.Slots {
		if page := sl.keys.slots[slot/slotsInPage]; page != nil && !own.Has(uint16(slot)) {
			sl.keys.splitLeftovers.keys += int(page[slot%slotsInPage])
			page[slot%slotsInPage] = 0
		}
	}
	sl.keys.slots.freeEmptyPages()
	for number := range sl.keys.databases {
		if d := &sl.keys.databases[number]; !own.Has(ring.Slot(ring.Anchor(number))) {
			sl.keys.splitLeftovers.keys += d.Keys
			sl.keys.expiry.subtract(&d.expirySum)
			*d = DatabaseKeys{}
		}
	}
	sl.keys.splitLeftovers.own, sl.next = own, 0
	exclusiveBytes := sl.keepChunks(own, privateEpoch)
	// Assume that the store's share of the shared bytes equals its share of the keys.
	share := func(total int64) int64 {
		return int64(float64(total) * float64(sl.keys.Len()) / float64(max(before, 1)))
	}
	sl.keys.splitLeftovers.bytes = max(0, sl.keys.arena.live+sl.keys.nodes.used-max(share(bytes), exclusiveBytes))
	sl.keys.splitLeftovers.ownCold = share(cold)
	if table := sl.keys.nodes.bytes() - sl.keys.nodes.used; sl.tiering.tier != nil {
		sl.keys.splitLeftovers.tableBytes = table - share(max(table-sl.keys.splitLeftovers.tableBytes, 0))
	}
	sl.keys.arena.groups = groupsOf(own)
	sl.keys.arena.groups.resize(sl.keys.Len(), sl.keys.arena.live)
	sl.endPruning()
}

// keepChunks drops the chunks with no records in own, and returns the live bytes of the chunks that have only such
// records.
func (sl *Slots) keepChunks(own ring.Range, privateEpoch uint32) (exclusiveBytes int64) {
	for n := range sl.keys.arena.chunks {
		switch c := &sl.keys.arena.chunks[n]; {
		case c.data == nil:
		case c.isOutside(own):
			if c.tally != nil {
				sl.keys.expiry.subtract(&c.tally.times)
				for kind, count := range c.tally.collections {
					sl.keys.collections[kind] -= int(count)
				}
			}
			sl.keys.arena.drop(uint32(n))
		case c.isWithin(own):
			exclusiveBytes += c.liveBytes()
			if c.epoch >= privateEpoch {
				c.epoch = sl.keys.index.epoch // its records may be modified in place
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
	c.chunks, c.index, c.changes = slices.Clone(l.chunks), maps.Clone(l.index), nil
	for i := range c.chunks {
		c.chunks[i].buf = slices.Clip(c.chunks[i].buf) // the original appends into the spare capacity
	}
	return c
}
