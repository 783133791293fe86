package role

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Error replies of a primary that may have been replaced. The command was not executed.
const (
	errChecking       = command.NotLoaded + " this node has just started, and is checking whether a standby has taken over"
	errCheckingOrigin = command.NotLoaded + " this node has just started, and is checking whether a copy has taken over"
	errMaxLoss        = command.NoStandby + " the standby has not confirmed the writes of the last maxLoss seconds: check the standby, " +
		"and remove maxLoss only if it has not been promoted"
)

// maxChecking is how long a node waits for the leader of partition 0 before it serves anyway. It counts from the node's first
// leadership, because the other nodes may start much later.
const maxChecking = 10 * time.Second

// instant is a time on both clocks, because the monotonic one may stop while the machine is suspended.
type instant struct{ monotonic, wallMillis int64 }

func (i instant) add(d time.Duration) *instant {
	return &instant{i.monotonic + d.Nanoseconds(), i.wallMillis + d.Milliseconds()}
}

// permit decides whether a node may accept writes as a primary. It is safe for concurrent use.
type permit struct {
	clock   replica.Clock
	started instant
	// checked is set once the node has no reason to expect that a standby took over while it was down.
	checked atomic.Bool
	// firstLed is when the node first became the leader of a partition, or nil.
	firstLed atomic.Pointer[instant]
	// lease is when maxLoss stops writes, or nil if that is not set.
	lease atomic.Pointer[instant]

	mu        sync.Mutex // held while lease is replaced
	restarted bool       // until the first tick; guarded by mu
}

func (p *permit) start(clock replica.Clock, restarted bool) {
	p.clock, p.restarted = clock, restarted
	p.started = p.now()
	p.checked.Store(!restarted)
}

func (p *permit) now() instant { return instant{p.clock.Monotonic(), p.clock.WallMillis()} }

func (p *permit) noteLeadership() { p.firstLed.CompareAndSwap(nil, new(p.now())) }

// isOverdue reports whether maxChecking has passed since a time, which may be nil.
func (p *permit) isOverdue(since *instant) bool {
	return since != nil && p.clock.Monotonic()-since.monotonic > maxChecking.Nanoseconds()
}

func (p *permit) isUnlimited() bool { return p.checked.Load() && p.lease.Load() == nil }

// refusal returns the error reply for writes, or "".
func (p *permit) refusal() string {
	if !p.checked.Load() {
		return errChecking
	}
	if end := p.lease.Load(); end != nil {
		if now := p.now(); now.monotonic >= end.monotonic || now.wallMillis >= end.wallMillis {
			return errMaxLoss
		}
	}
	return ""
}

// tick applies the current setting. A node that was accepting writes when maxLoss was set gets one period for the standby to confirm.
func (p *permit) tick(maxLoss time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, end := p.now(), p.lease.Load()
	switch longest := now.add(maxLoss); {
	case maxLoss == 0:
		p.lease.Store(nil)
	case end == nil && p.restarted:
		p.lease.Store(&p.started)
	case end == nil || end.monotonic > longest.monotonic:
		p.lease.Store(longest)
	}
	if p.restarted = false; p.isOverdue(p.firstLed.Load()) {
		p.checked.Store(true)
	}
}

// grant applies the reply to a request that was sent at the given time.
func (p *permit) grant(asked instant, n *standby.Notice) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if end, next := p.lease.Load(), asked.add(n.Lease); end != nil && next.monotonic > end.monotonic {
		p.lease.Store(next)
	}
	if n.Checked {
		p.checked.Store(true)
	}
}
