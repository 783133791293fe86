package resp

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// pause implements CLIENT PAUSE. It delays the commands of this node's clients that write or need the backend. The others, including
// CLIENT UNPAUSE, still run.
type pause struct {
	active atomic.Bool // a pause may be in effect; checked without the lock

	mu sync.Mutex
	// writes and reads are the times until which each is paused; guarded by mu
	writes, reads time.Time
	change        chan struct{} // closed when the pause changes; nil if not paused; guarded by mu

	waiters atomic.Int64 // number of paused clients
}

// set starts or extends a pause. As in Redis, it never shortens or weakens an existing one.
func (p *pause) set(until time.Time, reads bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.change != nil {
		close(p.change)
	}
	if until.After(p.writes) {
		p.writes = until
	}
	if reads && until.After(p.reads) {
		p.reads = until
	}
	p.change = make(chan struct{})
	p.active.Store(true)
}

var (
	pfCountSpec        = catalog.Commands.Lookup([]byte("pfcount"))
	loadStandardScript = catalog.Commands.Lookup([]byte("ringkv.script")) // SCRIPT LOAD from batch format 5 on
)

// isPausedAsWrite reports whether CLIENT PAUSE WRITE delays a command. That covers the commands that Redis may replicate.
func (c *conn) isPausedAsWrite(spec *command.Spec) bool {
	switch spec {
	case execSpec:
		return c.multi != nil && c.multi.pausedAsWrite
	case loadScript, loadStandardScript, flushScripts:
		return false
	}
	return spec.IsWrite() || spec == pfCountSpec || spec == migrateSpec || spec == moveSpec || isPublish(spec)
}

// isPaused reports whether CLIENT PAUSE delays a command now.
func (c *conn) isPaused(spec *command.Spec) bool {
	if !c.server.pause.active.Load() {
		return false
	}
	select {
	case <-c.server.stop:
		return false
	default:
	}
	writes := c.isPausedAsWrite(spec)
	left, _ := c.server.pause.remaining(writes)
	return left > 0 && (writes || spec.Scope != command.Connection || spec == watchSpec || spec == execSpec && c.execNeedsBackend())
}

// remaining returns how long commands of the given kind stay paused, and a channel that is closed if that changes.
func (p *pause) remaining(writes bool) (time.Duration, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	left := time.Until(p.writes)
	if left <= 0 {
		p.change = nil
		p.active.Store(false)
	} else if !writes {
		left = time.Until(p.reads)
	}
	return left, p.change
}

func (p *pause) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.change != nil {
		close(p.change)
		p.change = nil
	}
	p.writes, p.reads = time.Time{}, time.Time{}
	p.active.Store(false)
}

// wait blocks until commands of the given kind may execute, or until stop is closed.
func (p *pause) wait(writes bool, stop <-chan struct{}) {
	for {
		left, change := p.remaining(writes)
		if left <= 0 {
			return
		}
		p.waiters.Add(1)
		timer := time.NewTimer(left)
		select {
		case <-change:
		case <-timer.C:
		case <-stop:
			left = 0
		}
		timer.Stop()
		p.waiters.Add(-1)
		if left == 0 {
			return
		}
	}
}

// AwaitUnpaused blocks a client of another protocol while CLIENT PAUSE delays reads or writes. It returns false if ctx ends first.
func (s *Server) AwaitUnpaused(ctx context.Context, writes bool) bool {
	if !s.pause.active.Load() {
		return true
	}
	s.pause.wait(writes, ctx.Done())
	return ctx.Err() == nil
}

// WritesPausedFor returns how long CLIENT PAUSE will still delay writes.
func (s *Server) WritesPausedFor() time.Duration {
	left, _ := s.pause.remaining(true)
	return max(left, 0)
}

// CLIENT PAUSE timeout [WRITE | ALL]
func clientPause(c *conn, args [][]byte, r *command.Reply) {
	until, reads, ok := parsePause(args, r)
	if !ok {
		return
	}
	if down := c.otherNodes(func(e *topology.Endpoint) bool { return e.IsDown }); len(down) > 0 {
		r.Error("ERR no client was paused, because " + describeNodes(down) + " cannot be reached: " + perNodeAdvice)
		return
	}
	c.server.pause.set(until, reads)
	c.controlOtherNodes(args, r, func(r *command.Reply, _ int, missing []*topology.Endpoint) {
		if len(missing) > 0 {
			r.Error(unconfirmedBy(missing, "the other nodes are paused until the timeout or CLIENT UNPAUSE"))
			return
		}
		r.OK()
	})
}

// parsePause parses the arguments of CLIENT PAUSE. On failure it writes an error reply.
func parsePause(args [][]byte, r *command.Reply) (until time.Time, reads, ok bool) {
	switch {
	case len(args) == 3, len(args) == 4 && is(args[3], "ALL"):
		reads = true
	case len(args) == 4 && is(args[3], "WRITE"):
	default:
		r.Error("ERR CLIENT PAUSE mode must be WRITE or ALL")
		return until, false, false
	}
	n, ok := intArg(args[2], "ERR timeout is not an integer or out of range", r)
	switch {
	case !ok:
	case n < 0:
		r.Error("ERR timeout is negative")
	case n > int64(365*24*time.Hour/time.Millisecond):
		r.Error("ERR timeout is out of range")
	default:
		return time.Now().Add(time.Duration(n) * time.Millisecond), reads, true
	}
	return until, false, false
}

// CLIENT UNPAUSE
func clientUnpause(c *conn, args [][]byte, r *command.Reply) {
	c.server.pause.end()
	c.controlOtherNodes(args, r, func(r *command.Reply, _ int, missing []*topology.Endpoint) {
		if len(missing) > 0 {
			r.Error(unconfirmedBy(missing, "the pause has ended on the other nodes"))
			return
		}
		r.OK()
	})
}
