// Package cpuload measures how busy a node's shards and CPUs are. The coordinator splits a partition if its shard is the limit.
package cpuload

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// window is the minimum period over which load is measured, so that short bursts do not cause splits.
const window = int64(5 * time.Minute)

// Meter averages the load over the last one to two windows. It is safe for concurrent use.
type Meter struct {
	service.Base
	cpus    int
	cpuTime func() time.Duration
	busy    []atomic.Int64 // by shard, in nanoseconds

	mu           sync.Mutex
	last, before *sample // at the start of the last two windows; guarded by mu
}

type sample struct {
	at      int64 // monotonic
	cpuTime time.Duration
	busy    []int64
}

// Load is the average load of a node.
type Load struct {
	// ShardPercent holds the part of the time in which each shard was busy.
	ShardPercent []int
	IdleCPUs     int
}

// New returns a Meter. cpuTime returns the CPU time that the process has used. If it is nil, no CPU counts as idle.
func New(shards, cpus int, cpuTime func() time.Duration) *Meter {
	if cpuTime == nil {
		cpus, cpuTime = 0, func() time.Duration { return 0 }
	}
	return &Meter{cpus: cpus, cpuTime: cpuTime, busy: make([]atomic.Int64, shards)}
}

// AddBusy records the nanoseconds for which a shard has worked.
func (m *Meter) AddBusy(shard int, elapsed int64) { m.busy[shard].Add(elapsed) }

// Tick implements service.Service. It starts a new window if the current one has ended.
func (m *Meter) Tick(now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last == nil || now-m.last.at >= window {
		m.before, m.last = m.last, m.sample(now)
	}
}

func (m *Meter) sample(now int64) *sample {
	s := &sample{at: now, cpuTime: m.cpuTime()}
	for i := range m.busy {
		s.busy = append(s.busy, m.busy[i].Load())
	}
	return s
}

// Load returns the load, which is zero until a window has ended.
func (m *Meter) Load(now int64) Load {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := Load{ShardPercent: make([]int, len(m.busy))}
	if m.before == nil {
		return l
	}
	s, elapsed := m.sample(now), float64(now-m.before.at)
	for i, busy := range s.busy {
		l.ShardPercent[i] = int(100 * float64(busy-m.before.busy[i]) / elapsed)
	}
	l.IdleCPUs = int(max(float64(m.cpus)-float64(s.cpuTime-m.before.cpuTime)/elapsed, 0))
	return l
}
