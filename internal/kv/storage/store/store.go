package store

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Item is the value and attributes of a key.
type Item struct {
	Kind       Kind
	coldLength uint32 // see IsCold
	// Value aliases the store's memory. It is read-only and valid only while the lock is held.
	Value []byte
	// ExpireAt is the key's expiry time in Unix milliseconds; 0 means never.
	ExpireAt int64
	// Version is the store's revision when the key was last set. It is 0 only if the key does not exist.
	Version uint64
}

// Exists reports whether the key exists.
func (i Item) Exists() bool { return i.Version != 0 }

// Expired reports whether the item has expired at now (Unix milliseconds). As in Redis, a key is still live during the
// millisecond of its expiry time.
func (i Item) Expired(now int64) bool { return i.ExpireAt != 0 && now > i.ExpireAt }

// Store is the data of one partition. Create one with New. It is not safe for concurrent use: state.Store adds the lock that its methods
// and those of its components refer to, and a store that is not shared needs none. Methods that need only the read lock modify no field.
type Store struct {
	table

	// The components; see the package comment. Other packages must not assign or copy them.
	Feed     Feed
	Stamps   Stamps
	Tiering  Tiering
	Staging  Staging
	Incoming Incoming
	Slots    Slots
	Evictor  *Evictor // nil without an eviction policy, which its exported methods allow

	revision    uint64
	tombstones  tombstoneSummary
	requests    requests
	users       users
	metadata    metadata
	blocks      blockSet
	spool       *spool.Spool // see UseSpool
	attempt     *attempt     // nil outside BeginAttempt and EndAttempt
	isChildCopy bool

	// expiredKeys is the number of keys that have expired since startRevision, the revision at which the content was
	// loaded into this store.
	expiredKeys, startRevision uint64
	evictedKeys                [ring.Databases]uint64 // since startRevision
	commands                   uint64                 // see CountCommand
	lookups                    *lookupCounts          // see CountLookups

	scratch  []byte   // for Put
	buffers  [][]byte // pool for GetBuffer
	scoreBuf []byte   // for appendShort
}

// New returns an empty store. The seed keys the hash function, so that clients who do not know it cannot craft
// colliding keys. All replicas of a partition must use the same seed, because it determines the scan order.
func New(seed uint64) *Store {
	s := &Store{Stamps: newStamps(), lookups: new(lookupCounts)}
	s.seed, s.index, s.expiry, s.splitLeftovers.own = seed, newIndex(firstEpoch), newExpiry(), ring.AllSlots
	s.connect()
	return s
}

// connect gives each component its view of the store.
func (s *Store) connect() {
	s.Tiering.keys, s.Tiering.staging, s.Tiering.incoming = &s.table, &s.Staging, &s.Incoming
	s.Feed.revision, s.Staging.store = &s.revision, s
	s.Stamps.keys, s.Stamps.revision = &s.table, &s.revision
	s.Incoming.keys, s.Incoming.tiering, s.Incoming.policies = &s.table, &s.Tiering, func() eviction.Policies { return s.Evictor.Policies() }
	s.Slots.keys, s.Slots.tiering = &s.table, &s.Tiering
}

// Seed returns the seed of the store's hash function.
func (s *Store) Seed() uint64 { return s.seed }

// Get returns a key's item, even if it has expired, and whether the key exists. If the value is cold, it misses or reads the disk; see
// Loads and Head. The caller must hold the read lock.
func (s *Store) Get(key []byte) (Item, bool) {
	_, _, r := s.find(key, wyhash.Sum64(key, s.seed))
	if r == nil {
		return Item{}, false
	}
	if r.isCold() {
		it := s.Tiering.coldItem(r)
		return it, it.Exists()
	}
	return r.item(), true
}

// Set stores a string and gives the key a new version. expireAt is in Unix milliseconds, or 0 for no expiry, and must
// not be negative. The key and value are copied; the value may be one that Get returned. The caller must hold the write
// lock.
func (s *Store) Set(key, value []byte, expireAt int64) {
	s.revision++
	s.recordChange(ChangeSet, String, key, value, expireAt)
	s.set(key, value, String, expireAt, s.revision, false)
}

// Delete removes a key and reports whether it existed. The caller must hold the write lock.
func (s *Store) Delete(key []byte) bool { return s.deleteKey(key, ChangeDelete, false) }

// Expire is like Delete, but records the change as an expiry.
func (s *Store) Expire(key []byte) bool {
	if !s.deleteKey(key, ChangeExpire, false) {
		return false
	}
	s.expiredKeys++
	return true
}

// deleteKey removes a key. If moved is set, its trees are not freed.
func (s *Store) deleteKey(key []byte, kind ChangeKind, moved bool) bool {
	hash := wyhash.Sum64(key, s.seed)
	n, i, r := s.find(key, hash)
	if r == nil {
		return false
	}
	s.revision++
	s.recordChange(kind, String, key, nil, 0)
	s.remove(n, i, r, hash, moved)
	return true
}

// remove removes a key's record from the index. If moved is set, its trees are not freed.
func (s *Store) remove(n uint32, i int, r record, hash uint64, moved bool) {
	if s.undo != nil {
		s.undo.tombstones.save(s.tombstones.bucketOf(hash))
		s.undo.saveKey(r.key(), r)
	}
	s.tombstones.add(hash, r.version())
	s.Stamps.recordRemoval(hash)
	s.expiry.remove(r.expireAt())
	if key := r.key(); ring.IsSinglePartition(key) {
		s.databases.recordDelete(key, r.expireAt())
	} else {
		s.slots.add(ring.Slot(key), -1)
	}
	if r.kind() != String {
		s.collections[r.kind()]--
		s.addExpiringHashes(r.key(), -r.expiringHashes())
		if !moved {
			s.discardTrees(r)
		}
	}
	e, size := s.index.segments[n].slots[i], r.size()
	l := e.location()
	s.index.remove(n, i)
	s.adjustSweepAfterMove(&s.index.segments[s.index.segmentOf(e.tag())])
	s.release(l, r)
	s.amortizeCleanup(size)
}

// amortizeCleanup does an amount of compaction and reclamation proportional to a write of the given size.
func (s *Store) amortizeCleanup(written int) {
	if s.arena.groups.resize(s.Len(), s.arena.live) {
		s.compact.notBefore = 0
	}
	s.enforceCopyLimit()
	s.compactSome(written)
	s.reclaimSome()
}

// Clear removes all keys, but keeps the idempotency records, users and metadata. The caller must hold the write lock.
func (s *Store) Clear() {
	if !s.Staging.InUse() {
		s.clear(nil)
		return
	}
	for number := range ring.Databases { // the staged values belong to the transaction that clears the store
		s.ClearDatabase(number)
	}
}

// clear implements Clear. anchor identifies the cleared database in the history; nil means all keys.
func (s *Store) clear(anchor []byte) {
	if s.undo != nil {
		s.undo.saveTable(s)
	}
	s.tombstoneAllKeys()
	s.Stamps.reset()
	s.revision++
	s.recordChange(ChangeClear, String, anchor, nil, 0)
	if s.hasHolders() {
		s.pinned += s.arena.allocated + s.nodes.allocated + s.index.copied + int64(s.index.slots)*8
	}
	empty := newIndex(s.index.epoch)
	empty.snapshots = s.index.snapshots
	s.index = empty
	if s.TracksUses() {
		s.index.trackUses()
	}
	s.arena, s.compact, s.expiry = arena{}, compaction{}, newExpiry()
	s.nodes, s.garbageTrees, s.collections, s.databases = nodeTable{}, nil, [NumKinds]int{}, databases{}
	s.slots, s.splitLeftovers, s.Staging.values = slotCounts{}, splitLeftovers{own: s.splitLeftovers.own}, nil
}

// ItemBytes returns the size of a key's record and index entry.
func ItemBytes(key []byte, it Item) int {
	return recordSize(len(key), it.Len(), it.ExpireAt != 0) + 8
}

// MemoryBytes returns the total memory that the store uses: live and dead records, unused capacity, the index,
// idempotency records, the history, and memory pinned by snapshots. The caller must hold the read lock.
func (s *Store) MemoryBytes() int64 {
	return max(0, s.arena.allocated+s.nodes.bytes()-s.splitLeftovers.bytes-s.splitLeftovers.tableBytes) +
		s.pinned + s.index.copied + s.index.bytes() +
		int64(cap(s.arena.chunks))*48 + s.requests.memory() + s.Feed.history.memory() + int64(len(s.users.encoded)) + s.metadata.bytes +
		s.slots.memory() + s.Staging.values.memory() + s.Incoming.memory() + s.usesMemory() + s.blocks.memory
}

// Revision returns a counter that is incremented by every Set, every Delete of an existing key, and every Clear. The
// caller must hold the read lock.
func (s *Store) Revision() uint64 { return s.revision }

// Hash returns a hash of the replicated state: the revision, keys, values, expiry times, versions, tombstone summary,
// idempotency records, users, metadata and the copy of a child. It is equal for stores with the same state, however they reached it, and
// almost certainly differs otherwise. It reads the whole store. The caller must hold the read lock.
func (s *Store) Hash() uint64 {
	sum := wyhash.Mix(s.revision^wyhash.K0, wyhash.K1) + s.requests.hash() + s.users.hash() + s.MetadataHash()
	for i, version := range s.tombstones {
		sum += wyhash.Mix(version^wyhash.K2, uint64(i)^wyhash.K0)
	}
	stubs := stubOrder{}
	for n := range s.index.segments {
		for _, e := range s.index.segments[n].slots {
			if r := s.ownRecord(e); r != nil && r.isCold() {
				stubs.add(e.location())
			} else if r != nil {
				sum += s.hashItem(r.key(), r.item())
			}
		}
	}
	stubs.each(func(l location) bool {
		r := s.arena.record(l)
		sum += s.hashItem(r.key(), s.Tiering.coldItem(r))
		return true
	})
	return sum
}

func (s *Store) hashItem(key []byte, it Item) uint64 {
	const keySeed, valueSeed = 0x72696e676b76, 0x6b76
	h := wyhash.Mix(wyhash.Sum64(key, keySeed)^wyhash.K2, s.hashValue(it, valueSeed)^wyhash.K3)
	h = wyhash.Mix(h^uint64(it.ExpireAt), it.Version^wyhash.K1)
	return wyhash.Mix(h, wyhash.K3)
}

// hashValue hashes a value independently of how its elements are divided into nodes.
func (s *Store) hashValue(it Item, seed uint64) uint64 {
	if it.Kind == String {
		return wyhash.Sum64(it.Value, seed)
	}
	c := it.Collection()
	h := wyhash.Mix(uint64(it.Kind)^wyhash.K0, uint64(c.TypeFlags)^wyhash.K1) ^
		wyhash.Mix(uint64(c.NextExpiry)^wyhash.K2, uint64(len(c.roots()))^wyhash.K3)
	for i, root := range c.roots() {
		t := s.Tree(nil, it.Kind, i, root)
		t.Each(0, func(element []byte) bool {
			h = wyhash.Mix(h^wyhash.K0, wyhash.Sum64(element, seed)^wyhash.K1)
			return true
		})
	}
	return wyhash.Mix(h^wyhash.K2, wyhash.Sum64(c.Packed, seed)^wyhash.K3)
}

// set writes a record and returns it. keepTrees means that the value references the key's existing trees, which must
// not be freed. It also accepts the stored kind and value of a stub, the record that points to a cold value.
func (s *Store) set(key, value []byte, kind Kind, expireAt int64, version uint64, keepTrees bool) record {
	if len(key) > maxKeyBytes || len(value) > maxValueBytes {
		panic("store: a key or a value is too long")
	}
	if kind == SortedSet {
		s.scoreBuf = appendShort(s.scoreBuf[:0], value)
		value = s.scoreBuf
	}
	hash := wyhash.Sum64(key, s.seed)
	hasExpiryField := needsExpiryField(len(value), expireAt)
	size := recordSize(len(key), len(value), hasExpiryField)
	n, i, old := s.find(key, hash)
	if s.undo != nil {
		s.undo.saveKey(key, old)
	}
	if old != nil {
		s.expiry.remove(old.expireAt())
	}
	s.expiry.add(expireAt)
	if ring.IsSinglePartition(key) {
		s.databases.recordSet(key, old, expireAt)
	}
	if kind != String || old != nil && old.kind() != String {
		s.addExpiringHashes(key, expiringHashes(kind, value)-old.expiringHashes())
		s.updateCollectionCounts(old, kind&^coldKind, keepTrees)
	}

	isStub := kind&coldKind != 0
	if !isStub && old != nil && old.isCold() {
		s.Tiering.noteEditedValue(old)
	}
	trees := !isStub && Item{Kind: kind, Value: value}.HasTrees()
	fits := old != nil && old.hasExpiryField() == hasExpiryField && old.size() == size && old.keepsLayout(len(value))
	if fits && (!trees || old.hasTrees()) && !isStub && !old.isCold() {
		if l := s.index.segments[n].slots[i].location(); !s.isPinned(l.chunk()) {
			s.overwrite(l, old, key, value, kind, expireAt, version)
			due := old.nextExpiry()
			e := makeEntry(tagOf(hash), l, due != 0)
			if e != s.index.segments[n].slots[i] {
				s.index.writable(n).slots[i] = e
			}
			s.lowerExpiryBounds(&s.index.segments[n], due)
			if trees {
				s.reclaimSome()
			}
			return old
		}
	}

	slot := ring.Slot(key)
	l, r := s.allocate(size, slot, kind, trees)
	r.put(key, value, kind, expireAt, version)
	s.arena.addToTally(l, r)
	due := r.nextExpiry()
	e := makeEntry(tagOf(hash), l, due != 0)
	if old == nil {
		if !ring.IsSinglePartition(key) {
			s.slots.add(slot, 1)
		}
		seg := s.index.insert(e, s.Evictor.useOfNewKey(key, hash, expireAt, s.isRestorable()))
		s.adjustSweepAfterMove(seg)
		s.lowerExpiryBounds(seg, due)
	} else {
		seg := s.index.writable(n)
		before := seg.slots[i].location()
		seg.slots[i] = e
		s.lowerExpiryBounds(seg, due)
		s.release(before, old)
	}
	s.amortizeCleanup(size)
	return r
}

// overwrite writes a record over one of the same key and size.
func (s *Store) overwrite(l location, r record, key, value []byte, kind Kind, expireAt int64, version uint64) {
	sameTally := r.kind() == kind && r.expireAt() == expireAt && (kind != Hash || r.expiringHashes() == expiringHashes(kind, value))
	if !sameTally {
		s.arena.removeFromTally(l, r)
	}
	r.put(key, value, kind, expireAt, version)
	if !sameTally {
		s.arena.addToTally(l, r)
	}
}

// updateCollectionCounts accounts for a write whose old or new value is a collection.
func (s *Store) updateCollectionCounts(old record, kind Kind, keepTrees bool) {
	if old != nil && old.kind() != String {
		s.collections[old.kind()]--
		if !keepTrees {
			s.discardTrees(old)
		}
	}
	if kind != String {
		s.collections[kind]++
	}
}
