package store

import (
	"bytes"
	"math/rand/v2"

	"github.com/ringkv/ringkv/internal/kv/eviction"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// Victims are chosen by a clock: a hand passes over the index in hash order, lowers the use count of each key, and takes the
// keys whose count is 0. The LFU policies add a queue for new keys (probation.go). The random and TTL policies take one key from
// each small group that the hand passes.

const (
	// One call to ChooseVictims visits at most maxVisits slots, and takes at most maxVictims keys with maxVictimBytes of names.
	maxVisits      = 1 << 18
	maxVictims     = 1 << 15
	maxVictimBytes = 4 << 20
	// randomGroup and expiryGroup are the group sizes of the random and TTL policies.
	randomGroup, expiryGroup = 4, 16
	// sizeSamples is the number of index positions that SampleEvictable reads.
	sizeSamples = 64
)

// evictor is the eviction state of a store. It exists only while a database has a policy, and differs between replicas.
type evictor struct {
	policies     eviction.Policies
	onlyVolatile bool // keys without a TTL are never evicted
	probation    probation
	// hand is the tag at which the hand's segment starts, and handSlot its position in that segment.
	hand     uint32
	handSlot int
	random   rand.PCG
	meanSize float64 // of the keys that may be evicted
	// hasChosen is set from ChooseVictims until its hints come back through the log.
	hasChosen bool
}

func (e *evictor) memory(indexSlots int) int64 {
	if e == nil {
		return 0
	}
	return int64(indexSlots) + e.probation.memory()
}

// EvictionSettings returns the eviction settings that clients have stored. The caller must hold the read lock.
func (s *Store) EvictionSettings() eviction.Settings {
	return eviction.Settings{
		Policy: string(s.Metadata(Settings, eviction.PolicySetting)), Databases: string(s.Metadata(Settings, eviction.DatabasesSetting)),
	}
}

// EvictionPolicies returns the policies set by SetEvictionPolicies. Restore resets them. The caller must hold the
// read lock.
func (s *Store) EvictionPolicies() (p eviction.Policies) {
	if s.evictor != nil {
		p = s.evictor.policies
	}
	return p
}

// SetEvictionPolicies sets the policies by which uses are recorded and victims are chosen. It takes time proportional to the
// number of keys. The caller must hold the write lock.
func (s *Store) SetEvictionPolicies(p eviction.Policies) {
	if s.evictor = nil; p != (eviction.Policies{}) {
		s.evictor = &evictor{policies: p, onlyVolatile: true, probation: probation{share: initialProbationShare}}
		s.evictor.random.Seed(s.seed, s.revision)
		for _, policy := range p {
			s.evictor.onlyVolatile = s.evictor.onlyVolatile && !policy.Allows(0)
		}
	}
	s.index.trackUses(s.TracksUses())
}

// useOfNewKey returns the initial use of a key that is about to be inserted.
func (s *Store) useOfNewKey(key []byte, hash uint64, expireAt int64) use {
	x := s.evictor
	if x == nil {
		return 0
	}
	switch policy := x.policies.Of(key); {
	case policy.Order == eviction.LeastRecentlyUsed, policy.Order == eviction.LeastRecentlyModified:
		return unvisited
	case policy.Order != eviction.LeastFrequentlyUsed || !policy.Allows(expireAt):
		return 0
	case x.probation.hasReturned(hash):
		return unvisited
	}
	// Only a leader with full memory empties the queue, so bound it. A rollback may need the keys of a cleared index.
	for i := 0; i < 2 && x.probation.len() > s.Len() && !s.isRestorable(); i++ {
		s.endProbation()
	}
	x.probation.push(tagOf(hash))
	return onProbation
}

// endProbation removes the oldest key from the probation queue and returns its position. The slot is -1 if the key is gone.
func (s *Store) endProbation() (seg *segment, slot int) {
	tag := s.evictor.probation.pop()
	seg = &s.index.segments[s.index.segmentOf(tag)]
	if slot = seg.slotOf(tag); slot < 0 || seg.uses.get(slot)&onProbation == 0 {
		return seg, -1
	}
	seg.uses.set(slot, seg.uses.get(slot)&^onProbation)
	return seg, slot
}

// evictableKeys returns the number of keys that the policies allow to evict, and how many of them have an LFU policy.
func (s *Store) evictableKeys() (all, lfu int) {
	for database, policy := range s.evictor.policies {
		if policy.Order == eviction.Never {
			continue
		}
		d := s.Database(database)
		keys := d.Keys
		if policy.Volatile {
			keys = min(keys, d.count)
		}
		if all += keys; policy.Order == eviction.LeastFrequentlyUsed {
			lfu += keys
		}
	}
	return all, lfu
}

// EvictableBytes estimates the size of the keys that may be evicted. It is 0 only if there are none. The caller must hold the
// read lock.
func (s *Store) EvictableBytes() int64 {
	if s.evictor == nil {
		return 0
	}
	keys, _ := s.evictableKeys()
	data := s.Bytes() + 8*int64(s.Len())
	switch {
	case keys <= 0:
		return 0
	case keys == s.Len():
		return data
	}
	return min(int64(float64(keys)*max(s.evictor.meanSize, minRecordEstimate)), data)
}

// minRecordEstimate is the size that EvictableBytes assumes for a key until it has a sample.
const minRecordEstimate = 32

// SampleEvictable refines the estimate of EvictableBytes. The caller must hold the write lock.
func (s *Store) SampleEvictable() {
	x := s.evictor
	if x == nil {
		return
	}
	if keys, _ := s.evictableKeys(); keys == 0 || keys == s.Len() {
		return
	}
	for range sizeSamples {
		if key, it, ok := s.At(x.random.Uint64() % s.Positions()); ok && x.policies.Of(key).Allows(it.ExpireAt) {
			x.addSample(s.sizeOf(key, it, 4, true))
		}
	}
}

func (e *evictor) addSample(size int64) {
	const weight = 1.0 / 128
	if e.meanSize == 0 {
		e.meanSize = float64(size)
	}
	e.meanSize += (float64(size) - e.meanSize) * weight
}

// Victims are the keys that a leader has chosen to evict.
type Victims struct {
	Keys     [][]byte
	Versions []uint64
	// Bytes is the size of the keys and their values.
	Bytes int64
	// Hints lists the keys that were spared because they are in use; see ApplyHints.
	Hints []byte
	// Passes is the fraction of the index that the hand has passed over.
	Passes float64
}

// choice is the state of one call to ChooseVictims.
type choice struct {
	Victims
	*Store
	now       int64
	isLocked  func(key []byte) bool
	taken     map[location]struct{}
	nameBytes int
	withCold  bool             // sizes include the data in files
	groups    [2]evictionGroup // for the random and the TTL policies
}

// evictionGroup holds the best of the candidates seen so far.
type evictionGroup struct {
	seen int
	best entry
	rank uint64
}

// ChooseVictims chooses keys of about the given total size, but deletes nothing. The work per call is bounded, so it may choose
// less or nothing. The next call continues where this one stopped. The caller must hold the write lock.
func (s *Store) ChooseVictims(now, bytes int64, isLocked func(key []byte) bool) Victims {
	return s.chooseVictims(now, bytes, isLocked, false)
}

// ChooseColdVictims is like ChooseVictims, but makes room in the value files, so sizes include the cold data.
func (s *Store) ChooseColdVictims(now, bytes int64, isLocked func(key []byte) bool) Victims {
	return s.chooseVictims(now, bytes, isLocked, true)
}

func (s *Store) chooseVictims(now, bytes int64, isLocked func(key []byte) bool, withCold bool) Victims {
	x := s.evictor
	if x == nil {
		return Victims{}
	}
	c := &choice{Store: s, now: now, isLocked: isLocked, taken: map[location]struct{}{}, withCold: withCold}
	_, lfuKeys := s.evictableKeys()
	queued, passed := int(x.probation.share*float64(lfuKeys)), 0
	// The hand needs five passes to find a key if all are in use.
	for visits := min(maxVisits, 6*s.index.slots); visits > 0; visits-- {
		if c.Victims.Bytes >= bytes || len(c.Keys) >= maxVictims || c.nameBytes >= maxVictimBytes {
			break
		}
		if x.probation.len() > queued {
			c.visitQueue()
		} else {
			c.visitHand()
			passed++
		}
	}
	for i := range c.groups {
		if g := &c.groups[i]; g.seen > 0 && len(c.Keys) == 0 {
			c.take(g.best)
		}
	}
	if len(c.Keys) == 0 && x.probation.len() > 0 { // the other keys may all be locked
		c.visitQueue()
	}
	c.Passes, x.hasChosen = float64(passed)/float64(s.index.slots), len(c.Keys)+len(c.Hints) > 0
	return c.Victims
}

// visitQueue takes the oldest new key, unless it has been used.
func (c *choice) visitQueue() {
	seg, slot := c.endProbation()
	if slot < 0 {
		return
	}
	if u := seg.uses.get(slot); u.count() > 0 {
		c.Hints = appendHint(c.Hints, seg.slots[slot], u)
	} else if _, _, ok := c.candidate(seg.slots[slot]); ok {
		seg.uses.set(slot, failedProbation)
		c.take(seg.slots[slot])
	}
}

// visitHand advances the hand by one slot.
func (c *choice) visitHand() {
	x := c.evictor
	seg := &c.index.segments[c.index.segmentOf(x.hand)]
	if x.handSlot >= len(seg.slots) {
		span := uint32(1) << (tagBits - seg.depth)
		x.hand, x.handSlot = (x.hand&^(span-1)+span)%CursorEnd, 0
		seg = &c.index.segments[c.index.segmentOf(x.hand)]
	}
	slot := x.handSlot
	x.handSlot++
	switch e, u := seg.slots[slot], seg.uses.get(slot); {
	case e == 0, u&onProbation != 0, x.onlyVolatile && !e.expires():
	case u.count() > 0:
		c.Hints = appendHint(c.Hints, e, u)
		seg.uses.set(slot, u&unvisited|(u.count()-1))
	case u&unvisited != 0:
		seg.uses.set(slot, 0)
	default:
		c.consider(e)
	}
}

// consider takes a key that has not been used, or adds it to its policy's group.
func (c *choice) consider(e entry) {
	r, policy, ok := c.candidate(e)
	switch {
	case !ok:
	case policy.Order == eviction.Random:
		c.addToGroup(&c.groups[0], randomGroup, e, c.evictor.random.Uint64())
	case policy.Order == eviction.SoonestExpiry && r.expireAt() >= c.now:
		c.addToGroup(&c.groups[1], expiryGroup, e, uint64(r.expireAt()))
	default:
		c.take(e)
	}
}

func (c *choice) addToGroup(g *evictionGroup, size int, e entry, rank uint64) {
	if g.seen == 0 || rank < g.rank {
		g.best, g.rank = e, rank
	}
	if g.seen++; g.seen == size {
		g.seen = 0
		c.take(g.best)
	}
}

// candidate returns the record and policy of an entry, and whether it may be taken.
func (c *choice) candidate(e entry) (r record, policy eviction.Policy, ok bool) {
	if r = c.ownRecord(e); r == nil {
		return nil, policy, false
	}
	if policy = c.evictor.policies.Of(r.key()); !policy.Allows(r.expireAt()) {
		return nil, policy, false
	}
	_, taken := c.taken[e.location()]
	return r, policy, !taken && !c.isLocked(r.key())
}

func (c *choice) take(e entry) {
	r := c.arena.record(e.location())
	key, size := r.key(), c.ResidentSizeOf(r.key(), r.item())
	c.taken[e.location()] = struct{}{}
	c.Keys, c.Versions = append(c.Keys, bytes.Clone(key)), append(c.Versions, r.version())
	c.Victims.Bytes, c.nameBytes = c.Victims.Bytes+size, c.nameBytes+len(key)
	if c.evictor.addSample(size); c.withCold {
		c.Victims.Bytes += c.SizeOf(key, r.item()) - size
	}
}

// Evict is like Delete, but counts the key as evicted. The caller must hold the write lock.
func (s *Store) Evict(key []byte) bool {
	if x := s.evictor; x != nil && x.policies.Of(key).Order == eviction.LeastFrequentlyUsed {
		hash := wyhash.Sum64(key, s.seed)
		if n, i, r := s.find(key, hash); r != nil {
			x.probation.remember(hash, s.index.segments[n].uses.get(i)&(onProbation|failedProbation) != 0, s.Len())
		}
	}
	if !s.Delete(key) {
		return false
	}
	s.evictedKeys[ring.Database(key)%ring.Databases]++
	return true
}

// EvictedKeys returns the number of keys evicted from each database, over the same period as ExpiredKeys. The caller must hold
// the read lock.
func (s *Store) EvictedKeys() [ring.Databases]uint64 { return s.evictedKeys }
