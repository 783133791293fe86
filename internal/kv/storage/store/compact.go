package store

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Arenas are compacted incrementally: every write that may create garbage does a bounded amount of compaction, so there
// are no pauses and no background goroutine. A node that is low on memory tolerates less garbage (LimitGarbage) and
// compacts without waiting for writes (Compact).
const (
	// Compaction runs while more than 1/divisor of the arena is dead. With the
	// largest divisor it copies 39 bytes to free one.
	defaultDivisor = 4
	maxDivisor     = 40
	// compactFloor is the amount of garbage, in bytes, below which compaction is not worthwhile.
	compactFloor = 64 << 10
	// A write of n bytes scans 1.5 x divisor x n + compactBase bytes. At least 1/divisor of the best victim is dead, so
	// compaction keeps ahead of any write load.
	compactBase = 512
	// maxCompactStep bounds the bytes scanned by a single write.
	maxCompactStep = 4 << 20
)

// compaction is the state of a scan that moves the live records out of one chunk, the victim.
type compaction struct {
	victim uint32 // 0 if there is none
	offset int
	// notBefore is the amount of garbage required before searching for a victim again, after a search that found none.
	notBefore int64
}

// LimitGarbage makes the store compact while dead records take more than 1/divisor of its arena. The divisor is clamped
// to the range in which compaction is worthwhile. The caller must hold the write lock.
func (tb *table) LimitGarbage(divisor int) {
	if divisor > tb.wantedDivisor {
		tb.compact.notBefore = 0
	}
	tb.wantedDivisor = divisor
}

func (tb *table) garbageDivisor() int { return min(max(tb.wantedDivisor, defaultDivisor), maxDivisor) }

// Compact scans about budget bytes of records, freeing the chunks with the most garbage. It moves records, so it must
// not run between a call to find and the use of its result. The caller must hold the write lock.
func (tb *table) Compact(budget int) {
	for budget > 0 && (tb.compact.victim != 0 || tb.chooseVictim()) {
		victim := tb.compact.victim
		c := &tb.arena.chunks[victim]
		if tb.compact.offset >= len(c.data) {
			// A chunk is normally freed with its last live record, but not if that record died while the chunk was
			// still open.
			tb.freeChunk(victim)
			budget -= compactBase
			continue
		}
		r := record(c.data[tb.compact.offset:])
		size := r.size()
		tb.moveIfLive(makeLocation(victim, tb.compact.offset), r)
		budget -= size
		if tb.compact.victim == victim { // otherwise it was freed with its last live record
			tb.compact.offset += size
		}
	}
}

// compactSome does an amount of compaction proportional to a write of the given size.
func (tb *table) compactSome(written int) {
	tb.Compact(min(tb.garbageDivisor()*written*3/2+compactBase, maxCompactStep))
}

// hasGarbage reports whether there is enough garbage to search for a victim.
func (tb *table) hasGarbage() bool {
	a := &tb.arena
	garbage := a.used - a.live
	return garbage >= max(compactFloor, tb.compact.notBefore) && garbage*int64(tb.garbageDivisor()) >= a.used
}

// moveIfLive copies the record to an open chunk if the index points to it.
func (tb *table) moveIfLive(l location, r record) {
	tag := tagOf(wyhash.Sum64(r.key(), tb.seed))
	n := tb.index.segmentOf(tag)
	seg := &tb.index.segments[n]
	for i := seg.home(tag); seg.slots[i] != 0; i = seg.nextSlot(i) {
		if seg.slots[i].location() != l {
			continue
		}
		moved := tb.move(seg.slots[i], r)
		tb.index.writable(n).slots[i] = moved
		return
	}
}

// move copies an entry's record to an open chunk and returns the replacement entry.
func (tb *table) move(e entry, r record) entry {
	to, buf := tb.allocate(r.size(), ring.Slot(r.key()), r.storedKind(), r.hasTrees() || tb.splitLeftovers.has(r.key()))
	copy(buf, r[:r.size()])
	tb.arena.addToTally(to, r)
	tb.release(e.location(), r)
	return makeEntry(e.tag(), to, e.expires())
}

// chooseVictim picks the chunk with the lowest live ratio, if there is enough garbage. It skips chunks pinned by a
// snapshot, since compacting them would free no memory.
func (tb *table) chooseVictim() bool {
	if !tb.hasGarbage() {
		return false
	}
	a := &tb.arena
	best, bestLive := uint32(0), 1-0.5/float64(tb.garbageDivisor())
	for n := range a.chunks {
		c := &a.chunks[n]
		if c.data == nil || a.isOpen(uint32(n)) || tb.isHeld(c.epoch) {
			continue
		}
		if live := float64(c.liveBytes()) / float64(len(c.data)); live < bestLive {
			best, bestLive = uint32(n), live
		}
	}
	if best == 0 {
		garbage := a.used - a.live
		tb.compact.notBefore = garbage + garbage/8
		return false
	}
	tb.compact = compaction{victim: best}
	return true
}
