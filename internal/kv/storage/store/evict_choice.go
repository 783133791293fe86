package store

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// Victims are chosen by a hand that passes over the index in hash order:
//
//   - The LRU and LRM policies take the oldest keys (generations.go) of each pool of keys that it passes.
//   - With the LFU policies it is a clock, which lowers each key's count and takes the keys at 0. New keys wait in a queue (probation.go).
//   - The random and TTL policies take one key from each small group.
//
// In a store with an LFU policy, the hand spares recently used keys for as long as it finds idle ones (use_aging.go).
const (
	// One call to ChooseVictims visits at most maxVisits slots, and takes at most maxVictims keys with maxVictimBytes of names.
	maxVisits      = 1 << 18
	maxVictims     = 1 << 15
	maxVictimBytes = 4 << 20
	// randomGroup and expiryGroup are the group sizes of the random and TTL policies.
	randomGroup, expiryGroup = 4, 16
	// A pool has poolKeys keys, of which 1/poolShare are taken.
	poolKeys, poolShare = 256, 8
	// idleSearchSlots is how far the hand looks for the next idle key.
	idleSearchSlots = 64
)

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
	*Evictor
	now       int64
	wanted    int64 // bytes
	isLocked  func(key []byte) bool
	taken     map[location]struct{}
	nameBytes int
	target    VictimTarget
	groups    [2]evictionGroup // for the random and the TTL policies
	pool      []pooledKey
	// idleSearch is the number of slots that the hand may still pass before it must find an idle key.
	idleSearch int
	// outlookSearch is the number of slots that the hand may still pass before it accepts a first victim that exceeds the outlook.
	outlookSearch int
}

// pooledKey is a key with an LRU or LRM policy.
type pooledKey struct {
	entry   entry
	rank    int
	version uint64 // is read only for the oldest keys
}

// VictimTarget is what an eviction makes room in.
type VictimTarget uint8

// The targets of an eviction.
const (
	InMemory     VictimTarget = iota
	InValueFiles              // sizes include the cold data
	// InResidentValues is for memory that is full of values which cannot be spilled. It avoids cold keys: each frees only its stub, so a
	// few megabytes of memory would cost most of the cache.
	InResidentValues
)

// evictionGroup holds the best of the candidates seen so far.
type evictionGroup struct {
	seen int
	best entry
	rank uint64
	// passedOver is the number of groups since the last victim.
	passedOver int
}

// ChooseVictims chooses keys of about the given total size, but deletes nothing. The work per call is bounded, so it may choose
// less or nothing. The next call continues where this one stopped. The caller must hold the write lock.
func (x *Evictor) ChooseVictims(target VictimTarget, now, bytes int64, isLocked func(key []byte) bool) Victims {
	if x == nil {
		return Victims{}
	}
	c := &choice{Evictor: x, now: now, wanted: bytes, isLocked: isLocked, taken: map[location]struct{}{}, target: target}
	_, lfuKeys := x.evictableKeys()
	queued, passed, lap := int(x.probation.share*float64(lfuKeys)), 0, x.keys.index.slots
	if x.probation.failed = nil; lfuKeys > 0 {
		c.idleSearch = idleSearchSlots
	}
	c.outlookSearch = min(lap, surveyKeys*sampleSlotsPerKey) + 1
	// The hand needs four passes to find a key if all are in use.
	for visits := min(maxVisits, 6*x.keys.index.slots+c.idleSearch); visits > 0 && !c.isComplete(); visits-- {
		if x.probation.len() > queued && !c.sparesQueue() {
			c.visitQueue()
			continue
		}
		c.visitHand()
		if passed++; len(c.pool) == poolKeys || passed == lap { // no key may be in the pool twice
			c.drainPool()
			lap = passed + x.keys.index.slots
		}
	}
	c.drainPool()
	for i := range c.groups {
		if g := &c.groups[i]; g.seen > 0 && len(c.Keys) == 0 {
			c.take(g.best)
		}
	}
	if len(c.Keys) == 0 && x.probation.len() > 0 { // the other keys may all be locked
		c.visitQueue()
	}
	c.Passes, x.hasChosen = float64(passed)/float64(x.keys.index.slots), len(c.Keys)+len(c.Hints) > 0
	if len(c.Keys) == 0 && target == InResidentValues {
		return x.ChooseVictims(InMemory, now, bytes, isLocked)
	}
	return c.Victims
}

func (c *choice) isComplete() bool {
	return c.Bytes >= c.wanted || len(c.Keys) >= maxVictims || c.nameBytes >= maxVictimBytes
}

// sparesQueue reports whether visitQueue would take a recent key while the hand may find an idle one.
func (c *choice) sparesQueue() bool {
	if c.idleSearch <= 0 {
		return false
	}
	seg, slot := c.oldestOnProbation()
	return slot >= 0 && seg.uses.get(slot).count() == 0 && !seg.uses.get(slot).isIdle()
}

// visitQueue takes the oldest new key, unless it has been used.
func (c *choice) visitQueue() {
	seg, slot := c.endProbation()
	if slot < 0 {
		return
	}
	if u := seg.uses.get(slot); u.count() > 0 {
		c.hintCount(seg.slots[slot], u)
	} else if c.candidate(seg.slots[slot]) != nil {
		c.probation.failed = append(c.probation.failed, seg.slots[slot].tag())
		c.take(seg.slots[slot])
	}
}

// visitHand advances the hand by one slot.
func (c *choice) visitHand() {
	seg := &c.keys.index.segments[c.keys.index.segmentOf(c.hand)]
	if c.handSlot >= len(seg.slots) {
		c.hand, c.handSlot = seg.tagAfter(c.hand), 0
		seg = &c.keys.index.segments[c.keys.index.segmentOf(c.hand)]
	}
	slot := c.handSlot
	c.handSlot++
	isSearching := c.idleSearch > 0
	c.idleSearch--
	c.outlookSearch--
	e, u := seg.slots[slot], seg.uses.get(slot)
	if e == 0 || c.onlyVolatile && !e.expires() {
		return
	}
	by := c.schemeAt(e, u)
	if by == never || by == byFrequency && u&onProbation != 0 {
		return
	}
	if c.schemes.has(byFrequency) && c.isIdle(u, by) && c.candidate(e) != nil {
		c.idleSearch = idleSearchSlots
	} else if isSearching && (by == byFrequency || by == byRecency) {
		return
	}
	switch {
	case by == byRecency:
		if c.pool = append(c.pool, pooledKey{entry: e, rank: c.generations.rank(u)}); u&raisedByRead != 0 {
			c.Hints = appendHint(c.Hints, e, u, by)
			seg.uses.set(slot, u&^raisedByRead)
		}
	case by == byFrequency && u.count() > 0:
		c.hintCount(e, u)
		seg.uses.set(slot, u-1)
	default:
		c.consider(e, by)
	}
}

// hintCount tells the followers that a key with an LFU policy is in use, unless it is idle.
func (c *choice) hintCount(e entry, u use) {
	if !u.isIdle() {
		c.Hints = appendHint(c.Hints, e, u, byFrequency)
	}
}

// drainPool takes the oldest keys of the pool, and empties it.
func (c *choice) drainPool() {
	var buffer [poolKeys]pooledKey
	var ranks uint32
	for _, k := range c.pool {
		ranks |= 1 << k.rank
	}
	eligible, taken := len(c.pool), 0
	needsMore := func() bool { return taken*poolShare < eligible && !c.isComplete() }
	for ; ranks != 0 && needsMore(); ranks &= ranks - 1 {
		rank, oldest := bits.TrailingZeros32(ranks), buffer[:0]
		if c.exceedsOutlook(c.generations.list[rank].outlook(c.aging.now)) {
			if taken == 0 {
				c.endEarly()
			}
			break
		}
		for _, k := range c.pool {
			if k.rank != rank {
				continue
			}
			if r := c.candidate(k.entry); r != nil {
				oldest = append(oldest, pooledKey{k.entry, rank, r.version()})
			} else {
				eligible--
			}
		}
		slices.SortFunc(oldest, func(a, b pooledKey) int { return cmp.Compare(a.version, b.version) })
		for ; len(oldest) > 0 && needsMore(); oldest, taken = oldest[1:], taken+1 {
			c.take(oldest[0].entry)
		}
	}
	c.pool = c.pool[:0]
}

// exceedsOutlook reports whether to pass over keys because Outlook has announced clearly better victims. With an outlook like
// theirs, the partition might have been spared.
func (c *choice) exceedsOutlook(keys eviction.Outlook) bool {
	isBinding := c.survey.isValid && c.target != InResidentValues && (len(c.Keys) > 0 || c.outlookSearch > 0)
	return isBinding && c.survey.outlook(c.now, c.aging.now).Precedes(keys)
}

// endEarly completes a choice that has any victims, because other partitions may have better ones now.
func (c *choice) endEarly() {
	if len(c.Keys) > 0 {
		c.wanted = 0
	}
}

// consider takes a key that has not been used, or adds it to its policy's group.
func (c *choice) consider(e entry, by scheme) {
	switch r := c.candidate(e); {
	case r == nil:
	case by == byChance:
		if g := &c.groups[0]; g.add(randomGroup, e, c.random.Uint64()) {
			c.take(g.best)
		}
	case by == byExpiry && r.expireAt() >= c.now:
		if g := &c.groups[1]; g.add(expiryGroup, e, uint64(r.expireAt())) {
			c.takeExpiring(g)
		}
	default:
		c.take(e)
	}
}

// takeExpiring takes the key of a group that expires first, unless its TTL exceeds the outlook.
func (c *choice) takeExpiring(g *evictionGroup) {
	if !c.exceedsOutlook(expiryOutlook(int64(g.rank), c.now)) {
		g.passedOver = 0
		c.take(g.best)
	} else if g.passedOver++; g.passedOver*expiryGroup >= poolKeys {
		c.endEarly()
	}
}

// add reports whether the candidate completes a group of the given size.
func (g *evictionGroup) add(size int, e entry, rank uint64) (isComplete bool) {
	if g.seen == 0 || rank < g.rank {
		g.best, g.rank = e, rank
	}
	g.seen = (g.seen + 1) % size
	return g.seen == 0
}

// candidate returns the record of an entry, or nil if it may not be taken.
func (c *choice) candidate(e entry) record {
	r := c.keys.ownRecord(e)
	if r == nil || !c.policies.Of(r.key()).Allows(r.expireAt()) {
		return nil
	}
	if c.target == InResidentValues && c.keys.SizeOf(r.key(), r.item()) > 2*c.keys.ResidentSizeOf(r.key(), r.item()) {
		return nil
	}
	if _, taken := c.taken[e.location()]; taken || c.isLocked(r.key()) {
		return nil
	}
	return r
}

func (c *choice) take(e entry) {
	r := c.keys.arena.record(e.location())
	key, size := r.key(), c.keys.ResidentSizeOf(r.key(), r.item())
	c.taken[e.location()] = struct{}{}
	c.Keys, c.Versions = append(c.Keys, bytes.Clone(key)), append(c.Versions, r.version())
	c.Bytes, c.nameBytes = c.Bytes+size, c.nameBytes+len(key)
	if c.addSample(size); c.target == InValueFiles {
		c.Bytes += c.keys.SizeOf(key, r.item()) - size
	}
}
