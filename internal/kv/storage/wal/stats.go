package wal

import (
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

// Latency summarizes durations.
type Latency struct {
	Count uint64
	Sum   time.Duration
	Max   time.Duration
}

// Stats returns the counters. They are read individually, so they are not a consistent snapshot.
func (l *Log) Stats() Stats {
	return Stats{
		Writes:  l.stats.writes.Load(),
		Batches: l.stats.batches.Load(),
		Bytes:   l.stats.bytes.Load(),
		Sync: Latency{
			Count: l.stats.syncs.Load(),
			Sum:   time.Duration(l.stats.syncNanos.Load()),
			Max:   time.Duration(l.stats.syncMax.Load()),
		},
	}
}

// Progress counts Writes since the log was opened. They complete in the order in which they were accepted.
type Progress struct {
	Accepted, Completed uint64
	// Synced counts the batches whose Writes have waited for a sync.
	Synced uint64
}

// Progress returns the current counts.
func (l *Log) Progress() Progress {
	completed := l.stats.writes.Load() // first, so that it never exceeds Accepted
	return Progress{Accepted: l.accepted.Load(), Completed: completed, Synced: l.stats.syncedBatches.Load()}
}

// stats holds the counters. Only the writer updates them.
type stats struct {
	writes, batches, bytes    atomic.Uint64
	syncs, syncNanos, syncMax atomic.Uint64
	syncedBatches             atomic.Uint64
}

func (s *stats) synced(d time.Duration) {
	n := uint64(max(d, 0))
	s.syncs.Add(1)
	s.syncNanos.Add(n)
	if n > s.syncMax.Load() {
		s.syncMax.Store(n)
	}
}
