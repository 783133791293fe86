package txn

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

const (
	// reportEvery is how often a group reports the time that it has kept other calls waiting.
	reportEvery = 100 * time.Millisecond
	// shortHold is how long a group may hold locks before it counts as a long command.
	shortHold = 200 * time.Millisecond
)

// progress makes a group that holds locks count as a long command (see package stall) for as long as its requests succeed. Calls on
// its keys then wait as they would in one partition, and recovery leaves its locks alone. A watchdog would also count the wait for a
// partition that is down.
type progress struct {
	svc        *Service
	reportedAt atomic.Int64 // monotonic; 0 while the group holds no locks
}

func (p *progress) end() { p.reportedAt.Store(0) }

// onResult reports the time since the last report if a request has succeeded, from the first lock that is granted. It is safe for
// concurrent use.
func (p *progress) onResult(spec *command.Spec, r twophase.Result) {
	if r.HasFailed() {
		return
	}
	if spec.Step == command.StepLock {
		p.reportedAt.CompareAndSwap(0, p.svc.rt.Clock.Monotonic()+shortHold.Nanoseconds())
	}
	last := p.reportedAt.Load()
	if d := p.svc.since(last); last != 0 && d >= reportEvery && p.reportedAt.CompareAndSwap(last, last+d.Nanoseconds()) {
		p.svc.stalls.Report(d)
	}
}
