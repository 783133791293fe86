package service

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/tasks"
)

// ErrStopping is returned by operations that are interrupted because the node stops.
var ErrStopping = errors.New("the node is stopping")

// Scheduler replaces timers and goroutines in a simulation.
type Scheduler interface {
	// AfterFunc runs fn once, when d has passed on the monotonic clock.
	AfterFunc(d time.Duration, fn func())
	// Background runs fn later; fn may block while it sends a snapshot, and in Sleep.
	Background(fn func())
	// Sleep suspends the caller until d has passed on the monotonic clock.
	Sleep(d time.Duration)
	// Start is like Background, but runs fn at once, until it blocks.
	Start(fn func())
	// Block keeps the node from running for d, as a caller would that waits while it holds a lock.
	Block(d time.Duration)
}

// Runtime is a node's identity, clock and lifetime. The fields do not change once the node runs, and the methods are safe
// for concurrent use.
type Runtime struct {
	ID   cluster.NodeID
	Name string // the member's name
	// Clock is the system's clock. Its wall time only reveals suspensions; Time has the one to store or to compare with other nodes.
	Clock, Time replica.Clock
	Logger      *slog.Logger
	Timing      replica.Timing
	Started     time.Time
	// CallTimeout is how long a command may wait for a leader and a quorum.
	CallTimeout time.Duration
	// WakeHousekeeping has Service.Tick called soon, without waiting for the next interval.
	WakeHousekeeping func()

	scheduler Scheduler
	stopping  chan struct{}
	tasks     tasks.Group
}

// NewRuntime returns a Runtime whose fields the caller must set. scheduler is nil except in a simulation.
func NewRuntime(scheduler Scheduler) *Runtime {
	return &Runtime{scheduler: scheduler, stopping: make(chan struct{})}
}

// IsSimulated reports whether the node runs in a simulation, where it must not start goroutines or timers of its own.
func (r *Runtime) IsSimulated() bool { return r.scheduler != nil }

// AfterFunc runs fn once, after d.
func (r *Runtime) AfterFunc(d time.Duration, fn func()) {
	if r.scheduler != nil {
		r.scheduler.AfterFunc(d, fn)
		return
	}
	time.AfterFunc(d, fn)
}

// Background runs fn on a goroutine that Wait waits for.
func (r *Runtime) Background(fn func()) {
	if r.scheduler != nil {
		r.scheduler.Background(fn)
		return
	}
	r.tasks.Go(fn)
}

// Sleep waits for d, and returns an error if ctx has ended. Only background work and admin calls may sleep.
func (r *Runtime) Sleep(ctx context.Context, d time.Duration) error {
	if r.scheduler != nil {
		r.scheduler.Sleep(d)
		return ctx.Err()
	}
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// OnKill has fn called if a simulation kills the node before cancel is. The goroutines of a killed node would otherwise keep the whole
// simulation in memory. fn may call runtime.Goexit.
func (r *Runtime) OnKill(fn func()) (cancel func()) {
	if killer, ok := r.scheduler.(interface{ OnKill(func()) func() }); ok {
		return killer.OnKill(fn)
	}
	return func() {}
}

// Stopping returns a channel that is closed when the node begins to stop.
func (r *Runtime) Stopping() <-chan struct{} { return r.stopping }

// IsStopping reports whether the node has begun to stop.
func (r *Runtime) IsStopping() bool { return isClosed(r.stopping) }

// Context returns a context that is canceled when the node begins to stop.
func (r *Runtime) Context() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-r.stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// Stop tells all services that the node is stopping. Only the node calls it, once.
func (r *Runtime) Stop() { close(r.stopping) }

// Wait waits for the functions passed to Background.
func (r *Runtime) Wait() { r.tasks.Wait() }
