package store

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/eviction"
	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// use records how a key has been used, for eviction. It is not replicated state, so no write may depend on it.
type use uint8

const (
	// maxUses is the highest count, and the mask for it. Commands raise the count, and the clock hand lowers it.
	maxUses use = 3
	// onProbation marks a key in the probation queue, which the hand skips. failedProbation marks one that has left it unused.
	onProbation     use = 1 << 2
	failedProbation use = 1 << 3
	// unvisited marks a new key that the hand spares once.
	unvisited use = 1 << 4
	// recentlyUsed marks a key that has been used since the clock hand of tiering last passed it.
	recentlyUsed use = 1 << 5
	// unreported marks a key that has been read since TakeHot last passed it.
	unreported use = 1 << 6
	// raisedByRead marks a key whose count a read has raised since TakeRaisedUses last passed it.
	raisedByRead use = 1 << 7
)

func (u use) count() use { return u & maxUses }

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

// trackUses gives every segment a use table, or removes the tables. It keeps only the counts.
func (x *index) trackUses(on bool) {
	for n := range x.segments {
		seg := &x.segments[n]
		old := seg.uses
		if seg.uses = nil; on && seg.slots != nil {
			seg.uses = newUseTable(len(seg.slots))
			for i := range seg.slots {
				seg.uses.set(i, old.get(i).count())
			}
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
func (s *Store) TracksUses() bool { return s.evictor != nil || s.tier != nil }

// usesMemory returns the size of the use tables, unless the evictor accounts for them.
func (s *Store) usesMemory() int64 {
	if s.tier == nil || s.evictor != nil {
		return 0
	}
	return int64(s.index.slots)
}

// RecordUse records that a command reads or modifies a key. The read lock is sufficient.
func (s *Store) RecordUse(key []byte, modifies bool) {
	limit, mark := use(0), use(0)
	if s.evictor != nil {
		switch order := s.evictor.policies.Of(key).Order; {
		case order == eviction.LeastFrequentlyUsed:
			limit = maxUses
		case order == eviction.LeastRecentlyUsed, order == eviction.LeastRecentlyModified && modifies:
			limit = 1
		}
	}
	if s.tier != nil {
		if mark = recentlyUsed; !modifies {
			mark |= unreported
		}
	}
	if limit|mark == 0 || s.Missed() {
		return
	}
	tag := tagOf(wyhash.Sum64(key, s.seed))
	seg := &s.index.segments[s.index.segmentOf(tag)]
	if i := seg.slotOf(tag); i >= 0 {
		if u := seg.uses.get(i); u.count() < limit {
			if !modifies { // followers see writes themselves
				mark |= raisedByRead
			}
			seg.uses.set(i, (u+1)|mark)
		} else if u&mark != mark {
			seg.uses.set(i, u|mark)
		}
	}
}

// UseCount returns how often a key has been used recently, from 0 to 3. It returns false unless the key exists and has an LFU
// policy. The caller must hold the read lock.
func (s *Store) UseCount(key []byte) (count int, ok bool) {
	n, i, r := s.find(key, wyhash.Sum64(key, s.seed))
	if r == nil || s.evictor == nil || s.evictor.policies.Of(key).Order != eviction.LeastFrequentlyUsed {
		return 0, false
	}
	return int(s.index.segments[n].uses.get(i).count()), true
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
