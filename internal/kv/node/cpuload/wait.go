package cpuload

import (
	"slices"
	"sync"
	"time"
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

// Run measures until stop is closed.
func (m *WaitMeter) Run(stop <-chan struct{}) {
	for n := 0; ; n = (n + 1) % waitSamples {
		interval := minInterval + time.Duration(n)*intervalStep%period
		due := time.Now().Add(interval)
		select {
		case <-stop:
			return
		case <-time.After(interval):
		}
		m.mu.Lock()
		m.delays[n] = time.Since(due)
		m.mu.Unlock()
	}
}

// Wait returns the median delay, which a single pause does not affect.
func (m *WaitMeter) Wait() time.Duration {
	m.mu.Lock()
	delays := m.delays
	m.mu.Unlock()
	slices.Sort(delays[:])
	return delays[waitSamples/2]
}
