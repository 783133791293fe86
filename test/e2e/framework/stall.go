package framework

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// StallMonitor measures stalls of the host machine, which also affect the Kubernetes nodes running on it as containers.
// Stalls never fail a scenario, but a pause as long as a stall points to the machine rather than to ringkv.
type StallMonitor struct {
	mu      sync.Mutex
	longest time.Duration
	stop    context.CancelFunc
	done    sync.WaitGroup
}

const (
	tick     = 10 * time.Millisecond
	syncTick = 200 * time.Millisecond
)

// StartStallMonitor measures timer delays, and the latency of small synced writes to a file in dir, until Stop is
// called.
func StartStallMonitor(dir string) (*StallMonitor, error) {
	file, err := os.CreateTemp(dir, "stall-")
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s := &StallMonitor{stop: stop}
	s.done.Go(func() { s.watchTimer(ctx) })
	s.done.Go(func() {
		defer os.Remove(filepath.Clean(file.Name()))
		defer file.Close()
		s.watchDisk(ctx, file)
	})
	return s, nil
}

// Stop ends the measurement and returns the longest stall.
func (s *StallMonitor) Stop() time.Duration {
	s.stop()
	s.done.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.longest
}

func (s *StallMonitor) observe(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longest = max(s.longest, d)
}

func (s *StallMonitor) watchTimer(ctx context.Context) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			now := time.Now()
			s.observe(now.Sub(last) - tick)
			last = now
		}
	}
}

func (s *StallMonitor) watchDisk(ctx context.Context, file *os.File) {
	ticker := time.NewTicker(syncTick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			start := time.Now()
			if _, err := file.WriteAt([]byte(start.String()), 0); err != nil {
				return // the disk is full, which the scenarios will report
			}
			if err := file.Sync(); err != nil {
				return
			}
			s.observe(time.Since(start))
		}
	}
}
