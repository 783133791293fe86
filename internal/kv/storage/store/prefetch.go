package store

import "github.com/ringkv/ringkv/internal/kv/storage/wyhash"

const (
	// MaxPrefetch is the number of keys that Prefetch accepts, about as many as a CPU can load at a time.
	MaxPrefetch = 16
	// MinPrefetch is the number of keys from which prefetching saves more than it costs.
	MinPrefetch = 4
	// prefetchBytes is how much of each record is loaded.
	prefetchBytes = 5 * cacheLine
	cacheLine     = 64
)

// Prefetch loads the index entries, uses and records of up to MaxPrefetch keys into the CPU's cache. A lookup waits for several cache
// misses in a row. Prefetch takes each step for all keys before the next, so that their misses overlap.
//
// Go has no prefetch instruction, so it reads the memory. The result only keeps the compiler from removing those reads. The caller
// must hold the read lock.
//
//go:noinline
func (s *Store) Prefetch(keys [][]byte) (sum uint64) {
	var (
		tags     [MaxPrefetch]uint32
		segments [MaxPrefetch]*segment
		records  [MaxPrefetch]record
	)
	for i, key := range keys {
		tags[i] = tagOf(wyhash.Sum64(key, s.seed))
		segments[i] = &s.index.segments[s.index.segmentOf(tags[i])]
	}
	for i, seg := range segments[:len(keys)] {
		at := seg.home(tags[i])
		sum += uint64(seg.slots[at]) + uint64(seg.uses.get(at))
	}
	for i, seg := range segments[:len(keys)] {
		for at := seg.home(tags[i]); seg.slots[at] != 0; at = seg.nextSlot(at) {
			if e := seg.slots[at]; e.tag() == tags[i] {
				records[i] = s.arena.record(e.location())
				break
			}
		}
	}
	return sum + prefetchRecords(records[:len(keys)])
}

// prefetch loads the records of up to MaxPrefetch index entries, which are scattered over the arena.
func (sn *Snapshot) prefetch(entries []entry) {
	var records [MaxPrefetch]record
	for i, e := range entries {
		if e != 0 {
			records[i] = sn.table.record(e.location())
		}
	}
	prefetchRecords(records[:])
}

//go:noinline
func prefetchRecords(records []record) (sum uint64) {
	for _, r := range records {
		if len(r) > 0 {
			sum += uint64(r[0])
		}
	}
	for _, r := range records {
		if len(r) > 0 {
			for at, end := cacheLine, min(r.size(), prefetchBytes); at < end; at += cacheLine {
				sum += uint64(r[at])
			}
		}
	}
	return sum
}
