package cpuload

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

const (
	// waitSamples cover about ten seconds.
	waitSamples = 32
	// The kernel throttles in periods of 100 ms. Timers that are a varying time apart fall into all parts of them.
	minInterval, intervalStep, period = 250 * time.Millisecond, 37 * time.Millisecond, 100 * time.Millisecond
)

// WaitMeter measures how long the process waits for a CPU, whether a limit throttles it or others crowd it out. Unlike a slow disk,
// that usually follows the load, and so would follow leadership to the next node. It affects Condition only if the process hardly runs.
//
// The zero value is ready for use, and safe for concurrent use.
type WaitMeter struct {
	starvation starvation

	mu     sync.Mutex
	delays [waitSamples]time.Duration // guarded by mu
}

// Start measures until the node stops. cpuTime returns the CPU time that the process has used. If it is nil, Condition is always fine.
func (m *WaitMeter) Start(rt *service.Runtime, cpuTime func() time.Duration) {
	m.starvation.cpuTime = cpuTime
	m.starvation.clock = clock{now: rt.Clock.Monotonic, afterFunc: func(d time.Duration, f func()) {
		if !rt.IsStopping() {
			rt.AfterFunc(d, f)
		}
	}}
	m.measure(rt, 0)
}

// Condition rates the process's CPU time on the scale of disks. Entries reach the log of a starved process as late as a slow disk.
func (m *WaitMeter) Condition(now int64) cluster.DiskCondition { return m.starvation.condition(now) }

// measure takes sample n, and then the next.
func (m *WaitMeter) measure(rt *service.Runtime, n int) {
	interval := minInterval + time.Duration(n)*intervalStep%period
	due := rt.Clock.Monotonic() + interval.Nanoseconds()
	rt.AfterFunc(interval, func() {
		if rt.IsStopping() {
			return
		}
		delay := time.Duration(rt.Clock.Monotonic() - due)
		m.mu.Lock()
		m.delays[n] = max(delay, 0)
		m.mu.Unlock()
		if delay >= probeInterval {
			m.starvation.suspect()
		}
		m.measure(rt, (n+1)%waitSamples)
	})
}

// Wait returns the median delay, which a single pause does not affect.
func (m *WaitMeter) Wait() time.Duration {
	m.mu.Lock()
	delays := m.delays
	m.mu.Unlock()
	slices.Sort(delays[:])
	return delays[waitSamples/2]
}
