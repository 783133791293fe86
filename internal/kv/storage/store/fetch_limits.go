package store

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// Any number of reads can miss at once, so a node limits both how many of them fetch and how much they hold.
//
// A read reserves memory before each fetch, and keeps it until an attempt has not missed. It never waits for the shared memory while it
// holds some, which could deadlock. If it needs more than it can get at once, it waits to become the one read that overdraws.

const (
	// maxFetchers is the number of reads that fetch at a time. The others wait without a goroutine.
	maxFetchers = 64
	// maxHandOver is how long a read that waits for its replica keeps its reservation. A replica that stops never runs it.
	maxHandOver = time.Second
)

// fetchLimits is shared by the reads of a node.
type fetchLimits struct {
	bytes     int64 // of memory
	memory    *semaphore.Weighted
	overdraft chan struct{} // holds a value while a read overdraws

	mu       sync.Mutex
	fetchers int      // guarded by mu
	queue    []func() // guarded by mu
}

func newFetchLimits(bytes int64) *fetchLimits {
	return &fetchLimits{bytes: bytes, memory: semaphore.NewWeighted(bytes), overdraft: make(chan struct{}, 1)}
}

// Schedule runs fetch, which may call Reserve, once it is this read's turn. start must run its argument in the background.
func (l *Loads) Schedule(start func(func()), fetch func()) {
	if l.reservation != nil { // the reads that have a turn may be waiting for its memory
		start(fetch)
		return
	}
	f := l.tier.fetches
	f.mu.Lock()
	if f.fetchers == maxFetchers {
		f.queue = append(f.queue, fetch)
		f.mu.Unlock()
		return
	}
	f.fetchers++
	f.mu.Unlock()
	start(func() {
		for ; fetch != nil; fetch = f.next() {
			fetch()
		}
	})
}

// next returns the oldest waiting fetch. If the queue is empty, it ends the caller's turn.
func (f *fetchLimits) next() (fetch func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue) == 0 {
		f.fetchers, f.queue = f.fetchers-1, nil
		return nil
	}
	fetch, f.queue[0] = f.queue[0], nil
	f.queue = f.queue[1:]
	return fetch
}

// reservation is the memory that one read holds.
type reservation struct {
	limits *fetchLimits
	timer  *time.Timer // see Loads.HandOver

	mu        sync.Mutex // guards the fields below against the timer
	bytes     int64
	overdraws bool
}

// Reserve waits until the node has memory for the values that this read has fetched or wants.
func (l *Loads) Reserve() {
	if l.reservation == nil {
		l.reservation = &reservation{limits: l.tier.fetches}
	}
	r, f := l.reservation, l.tier.fetches
	r.stopTimer()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch isLarge := l.bytes > f.bytes/2; {
	case r.overdraws || l.bytes <= r.bytes:
	case !isLarge && r.bytes == 0:
		_ = f.memory.Acquire(context.Background(), l.bytes) // fails only with the context
		r.bytes = l.bytes
	case !isLarge && f.memory.TryAcquire(l.bytes-r.bytes):
		r.bytes = l.bytes
	default:
		f.overdraft <- struct{}{}
		f.memory.Release(r.bytes)
		r.bytes, r.overdraws = 0, true
	}
}

// HandOver must be called before a read is passed to a component that might never make another attempt. l may be nil.
func (l *Loads) HandOver() {
	if l != nil && l.reservation != nil {
		l.reservation.stopTimer()
		l.reservation.timer = time.AfterFunc(maxHandOver, l.reservation.release)
	}
}

// Release ends the reservation of a read that no longer needs its values. l may be nil.
func (l *Loads) Release() {
	if l != nil && l.reservation != nil {
		l.reservation.stopTimer()
		l.reservation.release()
		l.reservation = nil
	}
}

func (r *reservation) stopTimer() {
	if r.timer != nil {
		r.timer.Stop()
	}
}

func (r *reservation) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.limits.memory.Release(r.bytes); r.overdraws {
		<-r.limits.overdraft
	}
	r.bytes, r.overdraws = 0, false
}
