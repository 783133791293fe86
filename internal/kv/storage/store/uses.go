package store

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// use records how a key has been used, for eviction. It is not replicated state, so no write may depend on it.
//
//	          7       5      4      3        2 1     0
//	         +---------+-----------+----------+-------+
//	LFU      |  marks  | probation | idleness | count |
//	         +---------+-----------+----------+-------+
//	LRU, LRM |  marks  |   stamp of a generation      |
//	         +---------+------------------------------+
type use uint8

const (
	// policyBits is the mask for all but the marks. With other policies, these bits are 0.
	policyBits use = 1<<5 - 1
	// maxUses is the highest count, and the mask for it. Commands raise the count, and the clock hand lowers it.
	maxUses use = 3
	// idleness is the highest idleness, and the mask for it. It rises by idleStep as time passes, and a use resets it.
	idleness, idleStep use = 3 << 2, 1 << 2
	// onProbation marks a key in the probation queue, which the hand skips.
	onProbation use = 1 << 4
	// recentlyUsed marks a key that has been used since the clock hand of tiering last passed it.
	recentlyUsed use = 1 << 5
	// unreported marks a key that has been read since TakeHot last passed it.
	unreported use = 1 << 6
	// raisedByRead marks a key whose policyBits a read has changed since the last hint about it.
	raisedByRead use = 1 << 7
)

func (u use) count() use { return u & maxUses }

func (u use) isIdle() bool { return u&idleness == idleness }

// with replaces the policyBits.
func (u use) with(bits use) use { return u&^policyBits | bits }

// useTable holds a use for each slot of a segment. Readers update it concurrently. A nil table reads as zero and ignores writes.
type useTable []atomic.Uint32

func newUseTable(slots int) *useTable { return new(make(useTable, (slots+3)/4)) }

func (t *useTable) get(slot int) use {
	if t == nil {
		return 0
	}
	return use((*t)[slot/4].Load() >> (slot % 4 * 8))
}

func (t *useTable) set(slot int, u use) {
	if t == nil {
		return
	}
	word, shift := &(*t)[slot/4], slot%4*8
	for {
		old := word.Load()
		if updated := old&^(0xff<<shift) | uint32(u)<<shift; updated == old || word.CompareAndSwap(old, updated) {
			return
		}
	}
}

func (t *useTable) clone() *useTable {
	if t == nil {
		return nil
	}
	c := make(useTable, len(*t))
	for i := range c {
		c[i].Store((*t)[i].Load())
	}
	return &c
}

// slotOf returns the slot of the first entry with a tag, or -1. Two keys rarely share a tag, and then only a use is misattributed.
func (s *segment) slotOf(tag uint32) int {
	for i := s.home(tag); s.slots[i] != 0; i = s.nextSlot(i) {
		if s.slots[i].tag() == tag {
			return i
		}
	}
	return -1
}

// trackUses gives a use table to every segment that has none.
func (x *index) trackUses() {
	for n := range x.segments {
		if seg := &x.segments[n]; seg.uses == nil && seg.slots != nil {
			seg.uses = newUseTable(len(seg.slots))
		}
	}
}

// scanSlotsPerKey bounds the slots that takeMarked visits, as a multiple of its limit.
const scanSlotsPerKey = 16

// takeMarked removes a mark from the keys that have it, and passes them to take. It starts at the segment from, stops at the end of a
// segment once take has accepted limit keys, and returns where to continue.
func (x *index) takeMarked(mark use, from, limit int, take func(entry, use) (accepted bool)) (next int) {
	for n, slots := 0, limit*scanSlotsPerKey; n < len(x.segments) && slots > 0 && limit > 0; n, from = n+1, from+1 {
		from %= len(x.segments)
		seg := &x.segments[from]
		slots -= len(seg.slots)
		for i, e := range seg.slots {
			if u := seg.uses.get(i); u&mark != 0 {
				if seg.uses.set(i, u&^mark); take(e, u) {
					limit--
				}
			}
		}
	}
	return from
}

// TracksUses reports whether any database has an eviction policy, or the store has a volume. The caller must hold the read lock.
func (s *Store) TracksUses() bool { return s.Evictor != nil || s.Tiering.tier != nil }

// usesMemory returns the size of the use tables and of the probation queue.
func (s *Store) usesMemory() (bytes int64) {
	if s.TracksUses() {
		bytes = int64(s.index.slots)
	}
	if s.Evictor != nil {
		bytes += s.Evictor.probation.memory()
	}
	return bytes
}

// RecordUse records that a command reads or modifies a key. The read lock is sufficient.
func (s *Store) RecordUse(key []byte, modifies bool) {
	x, by, mark := s.Evictor, never, use(0)
	if x != nil {
		switch order := x.policies.Of(key).Order; {
		case order == eviction.LeastFrequentlyUsed:
			by = byFrequency
		case order == eviction.LeastRecentlyUsed, order == eviction.LeastRecentlyModified && modifies:
			by = byRecency
		case order == eviction.SoonestExpiry && modifies:
			x.aging.noteUse() // the TTL may change
		}
	}
	if s.Tiering.tier != nil {
		if mark = recentlyUsed; !modifies {
			mark |= unreported
		}
	}
	if by == never && mark == 0 || s.Tiering.Missed() {
		return
	}
	tag := tagOf(wyhash.Sum64(key, s.seed))
	seg := &s.index.segments[s.index.segmentOf(tag)]
	i := seg.slotOf(tag)
	if i < 0 {
		return
	}
	old := seg.uses.get(i)
	u := x.raised(old, by, old.count()+1)
	if u != old {
		if x.aging.noteUse(); !modifies { // followers see writes themselves
			mark |= raisedByRead
		}
	}
	if u|mark != old {
		seg.uses.set(i, u|mark)
	}
}

// raised returns the use of a key that has just been used. With an LFU policy, it has the given count.
func (x *Evictor) raised(u use, by scheme, count use) use {
	switch by {
	case byRecency:
		return u.with(x.generations.current)
	case byFrequency:
		return u.with(u&onProbation | min(count, maxUses))
	default:
		return u
	}
}

// UseCount returns how often a key has been used recently, from 0 to 3. It returns false unless the key exists and has an LFU
// policy. The caller must hold the read lock.
func (x *Evictor) UseCount(key []byte) (count int, ok bool) {
	if x != nil && x.schemeOf(key) == byFrequency {
		if n, i, r := x.keys.lookup(key); r != nil {
			return int(x.keys.index.segments[n].uses.get(i).count()), true
		}
	}
	return 0, false
}

// lookupCounts is separate from the Store, so that Readers can copy that.
type lookupCounts struct{ hits, misses atomic.Uint64 }

// CountLookups adds to the keyspace hits and misses. The read lock is sufficient.
func (s *Store) CountLookups(hits, misses int) {
	if hits > 0 {
		s.lookups.hits.Add(uint64(hits))
	}
	if misses > 0 {
		s.lookups.misses.Add(uint64(misses))
	}
}

// TakeLookups returns and resets the counts of CountLookups. The read lock is sufficient.
func (s *Store) TakeLookups() (hits, misses uint64) {
	return s.lookups.hits.Swap(0), s.lookups.misses.Swap(0)
}
