package wal

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// Stats holds the log's counters since it was opened.
type Stats struct {
	Writes  uint64 // Writes completed
	Batches uint64 // write calls, each with one or more Writes
	Bytes   uint64 // bytes written
	Sync    Latency
}

// Latency is a histogram of durations.
type Latency struct {
	Count uint64
	Sum   time.Duration
	Max   time.Duration
	// Buckets is an exponential histogram. Bucket i counts durations below 2^i microseconds that no earlier bucket
	// counts. The last bucket is unbounded.
	Buckets [latencyBuckets]uint64
}

const latencyBuckets = 24 // the last begins at 4 s

// Stats returns the counters. They are read individually, so they are not a consistent snapshot.
func (l *Log) Stats() Stats {
	s := Stats{
		Writes:  l.stats.writes.Load(),
		Batches: l.stats.batches.Load(),
		Bytes:   l.stats.bytes.Load(),
		Sync: Latency{
			Count: l.stats.syncs.Load(),
			Sum:   time.Duration(l.stats.syncNanos.Load()),
			Max:   time.Duration(l.stats.syncMax.Load()),
		},
	}
	for i := range s.Sync.Buckets {
		s.Sync.Buckets[i] = l.stats.syncBuckets[i].Load()
	}
	return s
}

// stats holds the counters. Only the writer updates them.
type stats struct {
	writes, batches, bytes    atomic.Uint64
	syncs, syncNanos, syncMax atomic.Uint64
	syncBuckets               [latencyBuckets]atomic.Uint64
}

func (s *stats) synced(d time.Duration) {
	n := uint64(max(d, 0))
	s.syncs.Add(1)
	s.syncNanos.Add(n)
	if n > s.syncMax.Load() {
		s.syncMax.Store(n)
	}
	s.syncBuckets[min(bits.Len64(n/1000), latencyBuckets-1)].Add(1)
}
