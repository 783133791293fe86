package cpuload

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node/service"
)

const (
	// waitSamples cover about ten seconds.
	waitSamples = 32
	// The kernel throttles in periods of 100 ms. Timers that are a varying time apart fall into all parts of them.
	minInterval, intervalStep, period = 250 * time.Millisecond, 37 * time.Millisecond, 100 * time.Millisecond
)

// WaitMeter measures how long the process waits for a CPU, whether a limit throttles it or others crowd it out. That is only reported:
// unlike a slow disk, it usually follows the load, and so would follow leadership to the next node.
//
// The zero value is ready for use, and safe for concurrent use.
type WaitMeter struct {
	mu     sync.Mutex
	delays [waitSamples]time.Duration // guarded by mu
}

// Start measures until the node stops.
func (m *WaitMeter) Start(rt *service.Runtime) { m.measure(rt, 0) }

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
