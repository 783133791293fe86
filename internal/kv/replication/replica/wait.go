package replica

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Wait is the state of a blocking command such as BLPOP. The client's node creates it and submits it to successive
// leaders until there is a reply; see package waiters.
type Wait struct {
	// ID identifies the command in the cluster and is the same for all retries.
	ID uint64
	// Start is when the client started waiting, in Unix milliseconds. The oldest waiter is served first.
	Start int64
	// Until is the monotonic time at which the command times out, or math.MaxInt64 for never.
	Until int64
	// Waited is set once the command has blocked. From then on, a key of the wrong type does not end the wait.
	Waited bool
	// Since is a revision of the partition up to which the command is known not to have been served.
	Since uint64
	// Lost is set if a leader failed after Since without reporting the outcome.
	Lost bool
	// Attempts holds the Term and Age of a pop that is Lost.
	Attempts Forwarding
	// Ticket, unless it is 0, identifies a client that is blocked on keys in several partitions. It is the same for the watches of
	// its keys and for the pops that follow them.
	Ticket uint64
	// Transacts marks a watch that is followed by a cross-partition transaction instead of a pop.
	Transacts bool
	// OnBlocked, if set, is called on the client's node whenever a leader reports that the command is blocked.
	OnBlocked func()

	ended atomic.Bool
}

// MarkSent records that the command is being sent to the leader of term.
func (w *Wait) MarkSent(term uint64, clock Clock) { w.Attempts.markSent(term, w.ID, w.Lost, clock) }

// End makes the wait time out now. It is safe to call from any goroutine.
func (w *Wait) End() { w.ended.Store(true) }

// IsExpired reports whether the wait has timed out at the monotonic time now.
func (w *Wait) IsExpired(now int64) bool { return w.ended.Load() || now >= w.Until }

// Remaining returns the milliseconds left at the monotonic time now, rounded up, or -1 if there is no timeout.
func (w *Wait) Remaining(now int64) int64 {
	switch {
	case w.IsExpired(now):
		return 0
	case w.Until == math.MaxInt64:
		return -1
	}
	return (w.Until - now + 999_999) / 1e6
}

// ConfirmTimeout is how long after its deadline a leader waits for a proposed pop to commit. A merge or a lock can use up almost all
// of the time before the deadline, and giving up on a pop that then commits loses its element.
const ConfirmTimeout = 3 * time.Second

// IsBlockingPop reports whether the request is a blocking command that removes what it returns.
func (r *Request) IsBlockingPop() bool {
	return r.Wait != nil && r.Call.Spec.Flags&command.Internal == 0
}

// isUnconfirmed reports whether it is time to give up on a proposed request.
func (r *Request) isUnconfirmed(now int64) bool {
	if r.IsBlockingPop() {
		now -= ConfirmTimeout.Nanoseconds()
	}
	return r.Deadline <= now
}

// logArgs returns the command in the form in which it is logged.
func (r *Request) logArgs() [][]byte {
	if !r.IsBlockingPop() {
		return r.Call.Args
	}
	return command.TakeArgs(r.Wait.ID, r.Call)
}
