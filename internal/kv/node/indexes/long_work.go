package indexes

import (
	"sync/atomic"
	"time"
)

const (
	// longQuery is the CPU time from which a query delays the network on a single CPU; the Go runtime then polls only that often.
	longQuery = 10 * time.Millisecond
	// longWorkLinger covers the merges between the steps of a build, and the pauses between long queries.
	longWorkLinger = 2 * time.Second
)

// longWork records when a build or a long query has last run. The zero value has seen none.
type longWork struct {
	until atomic.Int64 // monotonic
}

func (w *longWork) note(now int64) { w.until.Store(now + longWorkLinger.Nanoseconds()) }

// NeedsOwnCPU reports whether builds or long queries are running. They would delay all clients of a process with only one CPU.
func (s *Service) NeedsOwnCPU() bool {
	return s.config.Runtime.Clock.Monotonic() < s.local.workers.longWork.until.Load()
}
