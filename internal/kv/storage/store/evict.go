package store

import (
	"math/rand/v2"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// sizeSamples is the number of index positions that SampleEvictable reads.
const sizeSamples = 64

// Evictor ranks the keys of a store by their uses, and chooses victims. It deletes nothing: the leader proposes the victims, and every
// replica calls Store.Evict. Its state is therefore not replicated, and exists only while a database has a policy.
type Evictor struct {
	useCodec
	keys         *table
	isChildCopy  bool // see Incoming
	onlyVolatile bool // keys without a TTL are never evicted
	probation    probation
	aging        aging
	survey       survey
	// hand is the tag at which the hand's segment starts, and handSlot its position in that segment.
	hand     uint32
	handSlot int
	random   rand.PCG
	meanSize float64 // of the keys that may be evicted
	// hasChosen is set from ChooseVictims until its hints come back through the log.
	hasChosen bool
}

// EvictionSettings returns the eviction settings that clients have stored. The caller must hold the read lock.
func (s *Store) EvictionSettings() eviction.Settings {
	return eviction.Settings{
		Policy: string(s.Metadata(Settings, eviction.PolicySetting)), Databases: string(s.Metadata(Settings, eviction.DatabasesSetting)),
	}
}

// Policies returns the policies set by Store.SetEvictionPolicies. Restore resets them. The caller must hold the
// read lock.
func (x *Evictor) Policies() (p eviction.Policies) {
	if x != nil {
		p = x.policies
	}
	return p
}

// SetEvictionPolicies sets the policies by which uses are recorded and victims are chosen. It takes time proportional to the
// number of keys. The caller must hold the write lock.
func (s *Store) SetEvictionPolicies(p eviction.Policies) { s.replaceEvictor(s.Evictor, p) }

// replaceEvictor starts to evict by the given policies. old, which may be nil, has recorded the uses in the index.
func (s *Store) replaceEvictor(old *Evictor, p eviction.Policies) {
	before := old.codec()
	if s.Evictor = nil; p != (eviction.Policies{}) {
		x := &Evictor{keys: &s.table, isChildCopy: s.isChildCopy, onlyVolatile: true, probation: probation{share: initialProbationShare}}
		x.random.Seed(s.seed, s.revision)
		for _, policy := range p {
			x.onlyVolatile = x.onlyVolatile && !policy.Allows(0)
			x.schemes |= 1 << schemeOfOrder[policy.Order]
		}
		if x.policies, x.generations = p, newGenerations(); before.schemes.has(byRecency) {
			x.generations = before.generations
		}
		x.aging.now, x.aging.usesFrom, x.aging.restamping.isRunning = -1, anyTime.from, x.generations.retired != 0
		x.aging.noteUse()
		s.Evictor = x
	}
	s.convertUses(&before)
}

// useOfNewKey returns the initial use of a key that is about to be inserted. For isRestorable, see Store.isRestorable.
func (x *Evictor) useOfNewKey(key []byte, hash uint64, expireAt int64, isRestorable bool) use {
	if x == nil {
		return 0
	}
	x.aging.noteUse()
	switch policy := x.policies.Of(key); {
	case policy.Order == eviction.LeastRecentlyUsed, policy.Order == eviction.LeastRecentlyModified:
		return x.stampNewKey()
	case policy.Order != eviction.LeastFrequentlyUsed || !policy.Allows(expireAt):
		return 0
	case x.probation.hasReturned(hash):
		return 1 // it was used before its eviction
	}
	// Only a leader with full memory empties the queue, so bound it. A rollback may need the keys of a cleared index.
	for i := 0; i < 2 && x.probation.len() > x.keys.Len() && !isRestorable; i++ {
		x.endProbation()
	}
	x.probation.push(tagOf(hash))
	return onProbation
}

// endProbation removes the oldest key from the probation queue and returns its position. The slot is -1 if the key is gone.
func (x *Evictor) endProbation() (seg *segment, slot int) {
	if seg, slot = x.oldestOnProbation(); slot >= 0 {
		seg.uses.set(slot, seg.uses.get(slot)&^onProbation)
	}
	x.probation.pop()
	return seg, slot
}

// oldestOnProbation is like endProbation, but leaves the key in the queue.
func (x *Evictor) oldestOnProbation() (seg *segment, slot int) {
	tag := x.probation.oldest()
	seg = &x.keys.index.segments[x.keys.index.segmentOf(tag)]
	if slot = seg.slotOf(tag); slot >= 0 {
		if u := seg.uses.get(slot); u&onProbation != 0 && x.schemeAt(seg.slots[slot], u) == byFrequency {
			return seg, slot
		}
	}
	return seg, -1
}

// evictableKeys returns the number of keys that the policies allow to evict, and how many of them have an LFU policy.
func (x *Evictor) evictableKeys() (all, lfu int) {
	for database, policy := range x.policies {
		if policy.Order == eviction.Never {
			continue
		}
		d := x.keys.Database(database)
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
func (x *Evictor) EvictableBytes() int64 {
	if x == nil {
		return 0
	}
	keys, _ := x.evictableKeys()
	data := x.keys.Bytes() + 8*int64(x.keys.Len())
	switch {
	case keys <= 0:
		return 0
	case keys == x.keys.Len():
		return data
	}
	return min(int64(float64(keys)*max(x.meanSize, minRecordEstimate)), data)
}

// minRecordEstimate is the size that EvictableBytes assumes for a key until it has a sample.
const minRecordEstimate = 32

// SampleEvictable refines the estimate of EvictableBytes. The caller must hold the write lock.
func (x *Evictor) SampleEvictable() {
	if x == nil {
		return
	}
	if keys, _ := x.evictableKeys(); keys == 0 || keys == x.keys.Len() {
		return
	}
	for range sizeSamples {
		if key, it, ok := x.keys.At(x.random.Uint64() % x.keys.Positions()); ok && x.policies.Of(key).Allows(it.ExpireAt) {
			x.addSample(x.keys.sizeOf(key, it, 4, true))
		}
	}
}

func (x *Evictor) addSample(size int64) {
	const weight = 1.0 / 128
	if x.meanSize == 0 {
		x.meanSize = float64(size)
	}
	x.meanSize += (float64(size) - x.meanSize) * weight
}

// Evict is like Delete, but counts the key as evicted. The caller must hold the write lock.
func (s *Store) Evict(key []byte) bool {
	if x := s.Evictor; x != nil && x.policies.Of(key).Order == eviction.LeastFrequentlyUsed {
		hash := wyhash.Sum64(key, s.seed)
		if n, i, r := s.find(key, hash); r != nil {
			fromQueue := s.index.segments[n].uses.get(i)&onProbation != 0 || x.probation.hasFailed(tagOf(hash))
			x.probation.remember(hash, fromQueue, s.Len())
		}
	}
	if !s.Delete(key) {
		return false
	}
	if s.Evictor != nil {
		s.Evictor.survey.isValid = false
	}
	s.evictedKeys[ring.Database(key)%ring.Databases]++
	return true
}

// EvictedKeys returns the number of keys evicted from each database, over the same period as ExpiredKeys. The caller must hold
// the read lock.
func (s *Store) EvictedKeys() [ring.Databases]uint64 { return s.evictedKeys }
