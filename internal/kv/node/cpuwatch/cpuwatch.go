// Package cpuwatch measures how long a node waits for a CPU, whether a limit throttles it or other processes crowd it out.
//
// That is only reported. Unlike a slow disk, a lack of CPU time usually follows the load, so it would follow leadership to the next node.
package cpuwatch

import (
	"slices"
	"sync"
	"time"
)

const (
	// samples cover about ten seconds.
	samples = 32
	// The kernel throttles in periods of 100 ms. Timers that are a varying time apart fall into all parts of them.
	minInterval, intervalStep, period = 250 * time.Millisecond, 37 * time.Millisecond, 100 * time.Millisecond
)

// Meter measures how late the process's timers run. The zero value is ready for use, and safe for concurrent use.
type Meter struct {
	mu     sync.Mutex
	delays [samples]time.Duration // guarded by mu
}

// Run measures until stop is closed.
func (m *Meter) Run(stop <-chan struct{}) {
	for n := 0; ; n = (n + 1) % samples {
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
func (m *Meter) Wait() time.Duration {
	m.mu.Lock()
	delays := m.delays
	m.mu.Unlock()
	slices.Sort(delays[:])
	return delays[samples/2]
}
