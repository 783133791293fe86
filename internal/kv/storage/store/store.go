package store

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Kind is the type of a value. The numbers are stored in snapshots and must not change.
type Kind uint8

// The value types.
const (
	String Kind = iota
	Hash
	List
	Set
	SortedSet
	Stream

	// NumKinds is the number of value types.
	NumKinds = iota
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

// Store is the data of one partition. Create one with New. It is not safe for concurrent use: state.Store adds the
// lock that its methods refer to, and a store that is not shared needs none.
type Store struct {
	// Methods that need only the read lock modify none of these fields.
	index         index
	arena         arena
	compact       compaction
	wantedDivisor int // see LimitGarbage
	expiry        expiry
	tombstones    tombstoneSummary
	idempotency   idempotencyLog
	users         users
	metadata      metadata
	blocks        blockSet
	spool         *spool.Spool // see UseSpool
	staged        stagedValues
	nodes         nodeTable     // tree nodes of large collections
	garbageTrees  []garbageTree // trees of deleted collections, not yet freed
	seed          uint64
	revision      uint64
	history       *history // nil if disabled
	undo          *undoLog // nil outside Begin and Commit or Rollback
	touched       *touched // nil unless enabled by TrackTouched
	partial       *partial // nil unless the store was created by NewPartial

	tier         *tier    // nil unless UseVolume was called
	loads        *Loads   // the cold values that the running command needs; nil between commands
	attempt      *attempt // nil outside BeginAttempt and EndAttempt
	clockHand    Cursor   // see CollectUnused
	isFrozenCopy bool     // see Freeze

	// expiredKeys is the number of keys that have expired since startRevision, the revision at which the content was
	// loaded into this store.
	expiredKeys, startRevision uint64
	commands                   uint64                 // see CountCommand
	evictedKeys                [ring.Databases]uint64 // since startRevision
	evictor                    *evictor               // nil without an eviction policy
	lookups                    *lookupCounts          // see CountLookups
	// pinned is the size of the freed chunks that an open snapshot may still reference.
	pinned int64
	// collections is the number of keys of each non-string kind.
	collections    [NumKinds]int
	databases      databases
	slots          slotCounts
	splitLeftovers splitLeftovers
	splits         int       // see Split
	mergeCopy      mergeCopy // see Absorb
	isChildCopy    bool
	scratch        []byte   // for Put
	buffers        [][]byte // pool for GetBuffer
	scoreBuf       []byte   // for appendShort
}

// New returns an empty store. The seed keys the hash function, so that clients who do not know it cannot craft
// colliding keys. All replicas of a partition must use the same seed, because it determines the scan order.
func New(seed uint64) *Store {
	return &Store{
		index: newIndex(), expiry: newExpiry(), seed: seed, splitLeftovers: splitLeftovers{own: ring.AllSlots}, lookups: new(lookupCounts),
	}
}

// Get returns a key's item, even if it has expired, and whether the key exists. If the value is cold, it misses or reads the disk; see
// Loads and Head. The caller must hold the read lock.
func (s *Store) Get(key []byte) (Item, bool) {
	_, _, r := s.find(key, wyhash.Sum64(key, s.seed))
	if r == nil {
		return Item{}, false
	}
	if r.isCold() {
		it := s.coldItem(r)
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
		s.undo.saveTombstones(&s.tombstones)
		s.undo.saveKey(r.key(), r)
	}
	s.tombstones.add(hash, r.version())
	s.expiry.remove(r.expireAt())
	if key := r.key(); ring.HasDatabasePrefix(key) {
		s.databases.recordDelete(key, r.expireAt())
	} else {
		s.slots.add(ring.Slot(key), -1)
	}
	if r.kind() != String {
		s.collections[r.kind()]--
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
	s.compactSome(written)
	if len(s.garbageTrees) > 0 && s.undo == nil {
		s.Reclaim(reclaimStep)
	}
}

// Clear removes all keys, but keeps the idempotency records, users and metadata. The caller must hold the write lock.
func (s *Store) Clear() {
	if !s.HasStaged() {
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
		s.undo.saveContents(s)
	}
	s.tombstoneAllKeys()
	s.revision++
	s.recordChange(ChangeClear, String, anchor, nil, 0)
	if s.index.snapshots > 0 {
		s.pinned += s.arena.allocated + s.nodes.allocated + s.index.copied + int64(s.index.slots)*8
	}
	epoch, shared := s.index.epoch, s.index.snapshots
	s.index = newIndex()
	s.index.epoch, s.index.snapshots = epoch, shared
	s.index.segments[0].epoch = epoch
	if s.TracksUses() {
		s.index.trackUses()
	}
	s.arena, s.compact, s.expiry = arena{}, compaction{}, newExpiry()
	s.nodes, s.garbageTrees, s.collections, s.databases = nodeTable{}, nil, [NumKinds]int{}, databases{}
	s.slots, s.splitLeftovers, s.staged = slotCounts{}, splitLeftovers{own: s.splitLeftovers.own}, nil
}

// Len returns the number of keys, including expired ones. The caller must hold the read lock.
func (s *Store) Len() int { return s.index.count - s.splitLeftovers.keys }

// Bytes returns the size of all live data: keys, values, 16 to 31 bytes of overhead per record, and tree nodes. The
// caller must hold the read lock.
func (s *Store) Bytes() int64 { return max(0, s.arena.live+s.nodes.used-s.splitLeftovers.bytes) }

// ItemBytes returns the size of a key's record and index entry.
func ItemBytes(key []byte, it Item) int {
	return recordSize(len(key), it.Len(), it.ExpireAt != 0) + 8
}

// MemoryBytes returns the total memory that the store uses: live and dead records, unused capacity, the index,
// idempotency records, the history, and memory pinned by snapshots. The caller must hold the read lock.
func (s *Store) MemoryBytes() int64 {
	return max(0, s.arena.allocated+s.nodes.bytes()-s.splitLeftovers.bytes-s.splitLeftovers.tableBytes) +
		s.pinned + s.index.copied + s.index.bytes() +
		int64(cap(s.arena.chunks))*48 + s.idempotency.memory() + s.history.memory() + int64(len(s.users.encoded)) + s.metadata.bytes +
		s.slots.memory() + s.evictor.memory(s.index.slots) + s.staged.memory() + s.mergeCopy.memory() + s.usesMemory() + s.blocks.memory
}

// Revision returns a counter that is incremented by every Set, every Delete of an existing key, and every Clear. The
// caller must hold the read lock.
func (s *Store) Revision() uint64 { return s.revision }

// Hash returns a hash of the replicated state: the revision, keys, values, expiry times, versions, tombstone summary,
// idempotency records, users, metadata and the copy of a child. It is equal for stores with the same state, however they reached it, and
// almost certainly differs otherwise. It reads the whole store. The caller must hold the read lock.
func (s *Store) Hash() uint64 {
	sum := wyhash.Mix(s.revision^wyhash.K0, wyhash.K1) + s.idempotency.hash() + s.users.hash() + s.MetadataHash()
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
		sum += s.hashItem(r.key(), s.coldItem(r))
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

// find returns a key's segment, slot and record. The record is nil if the key does not exist.
func (s *Store) find(key []byte, hash uint64) (n uint32, i int, r record) {
	tag := tagOf(hash)
	n = s.index.segmentOf(tag)
	seg := &s.index.segments[n]
	for i = seg.home(tag); ; i = seg.nextSlot(i) {
		e := seg.slots[i]
		if e == 0 {
			return 0, 0, nil
		}
		if e.tag() != tag {
			continue
		}
		if r = s.arena.record(e.location()); r != nil && bytes.Equal(r.key(), key) {
			return n, i, r
		}
	}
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
	expires := expireAt != 0
	size := recordSize(len(key), len(value), expires)
	n, i, old := s.find(key, hash)
	if s.undo != nil {
		s.undo.saveKey(key, old)
	}
	if old != nil {
		s.expiry.remove(old.expireAt())
	}
	s.expiry.add(expireAt)
	if ring.HasDatabasePrefix(key) {
		s.databases.recordSet(key, old, expireAt)
	}
	if kind != String || old != nil && old.kind() != String {
		s.updateCollectionCounts(old, kind&^coldKind, keepTrees)
	}

	isStub := kind&coldKind != 0
	trees := !isStub && Item{Kind: kind, Value: value}.HasTrees()
	if old != nil && old.expires() == expires && old.size() == size && (!trees || old.hasTrees()) && !isStub && !old.isCold() {
		if l := s.index.segments[n].slots[i].location(); !s.isPinned(l.chunk()) {
			s.overwrite(l, old, key, value, kind, expireAt, version)
			due := old.nextExpiry()
			if kind != String {
				s.index.writable(n).slots[i] = makeEntry(tagOf(hash), l, due != 0)
			}
			s.lowerExpiryBounds(&s.index.segments[n], due)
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
		if !ring.HasDatabasePrefix(key) {
			s.slots.add(slot, 1)
		}
		seg := s.index.insert(e, s.useOfNewKey(key, hash, expireAt))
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

// allocate reserves space for a record whose stored kind is given; see arena.allocate.
func (s *Store) allocate(size int, slot uint16, kind Kind, inspectOnSplit bool) (location, record) {
	if kind&coldKind != 0 {
		return s.arena.allocateIn(stubGroup, size, 0, ring.Slots-1, s.index.epoch)
	}
	return s.arena.allocate(size, slot, inspectOnSplit, s.index.epoch)
}

// overwrite writes a record over one of the same key and size.
func (s *Store) overwrite(l location, r record, key, value []byte, kind Kind, expireAt int64, version uint64) {
	sameTally := r.kind() == kind && r.expireAt() == expireAt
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

// release frees a record, and its chunk if no live record remains in it.
func (s *Store) release(l location, r record) {
	if s.arena.release(l, r) {
		s.freeChunk(l.chunk())
	}
}

func (s *Store) freeChunk(n uint32) {
	if s.compact.victim == n {
		s.compact = compaction{}
	}
	epoch := s.arena.chunks[n].epoch
	(*treeNodes)(s).accountPinned(epoch, s.arena.free(n))
}

// isPinned reports whether a snapshot or another store may reference a chunk.
func (s *Store) isPinned(n uint32) bool {
	return s.index.isShared(s.arena.chunks[n].epoch)
}
