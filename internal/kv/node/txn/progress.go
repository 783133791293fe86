package txn

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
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

// onReply reports the time since the last report if a request has succeeded. It is safe for concurrent use.
func (p *progress) onReply(reply []byte) {
	last := p.reportedAt.Load()
	if last == 0 || hasFailed(reply) {
		return
	}
	if d := p.svc.since(last); d >= reportEvery && p.reportedAt.CompareAndSwap(last, last+d.Nanoseconds()) {
		p.svc.stalls.Report(d)
	}
}

// watching returns a stepSender whose replies count as progress, from the first lock that is granted.
func (p *progress) watching(send stepSender) stepSender {
	return func(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func([]byte)) {
		send(partition, spec, args, deadline, func(reply []byte) {
			if spec.Step == command.StepLock && !hasFailed(reply) {
				p.reportedAt.CompareAndSwap(0, p.svc.rt.Clock.Monotonic()+shortHold.Nanoseconds())
			}
			p.onReply(reply)
			then(reply)
		})
	}
}

func hasFailed(reply []byte) bool { return len(reply) == 0 || reply[0] == '-' }
