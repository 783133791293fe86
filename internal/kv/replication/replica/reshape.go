package replica

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// reshape is an entry that changes the whole partition: a split, a step of a merge, or a reset of its time. The leader pauses writes,
// proposes the entry once no transaction holds locks, and proposes nothing else until it is applied.
type reshape struct {
	args func() [][]byte // called when the entry is proposed; nil cancels it
	time func() int64    // returns the entry's timestamp
	done func(error)     // called when the pause ends; may be nil
	// needsAppliedLog is set if the log must be applied first. A split needs a stable configuration instead.
	needsAppliedLog bool
	proposed        bool
}

func (rs *reshape) isProposed() bool { return rs != nil && rs.proposed }

// reshapes is what a replica keeps between the pauses for splits and merges.
type reshapes struct {
	isPaused atomic.Bool
	// retryAt is the monotonic time before which a partition with locks is not paused, because the last pause timed out. Otherwise
	// one lock that is held for long would keep all other transactions out.
	retryAt int64
}

// IsPausedForReshape reports whether writes are paused for a split or a step of a merge. It is safe to call from any goroutine.
func (r *Replica) IsPausedForReshape() bool { return r.reshapes.isPaused.Load() }

// reshapePauseTimeout bounds how long writes are paused before the entry is proposed.
const reshapePauseTimeout = time.Second

func (r *Replica) pauseForReshape(isMerge bool, args func() [][]byte) {
	if r.clock.Monotonic() >= r.reshapes.retryAt || !r.State().HasLocks() {
		r.startReshape(&reshape{args: args, time: r.time.next, needsAppliedLog: isMerge})
	}
}

func (r *Replica) startReshape(rs *reshape) {
	r.reshapes.isPaused.Store(true)
	r.pause = &writePause{until: r.clock.Monotonic() + reshapePauseTimeout.Nanoseconds(), reshape: rs}
}

// canPropose reports whether rs can be the next entry. No locks may be held or in flight; other in-flight writes are
// harmless to a split.
func (rs *reshape) canPropose(r *Replica) bool {
	if rs.needsAppliedLog && !(&Leader{r}).IsLogApplied() {
		return false
	}
	return !r.hooks.Locks.LockInFlight() && !r.State().HasLocks() && (r.fastPath == nil || r.proposals.unsynced == 0)
}

// propose makes rs the next entry.
func (rs *reshape) propose(r *Replica) {
	if !rs.needsAppliedLog && !r.hasStableConfig() || !r.isServing() {
		r.endPause(errPauseEnded)
		return
	}
	args := rs.args()
	if args == nil {
		r.endPause(errPauseEnded)
		return
	}
	if _, err := (&Leader{r}).Propose(rs.time(), formats.Minimum, args); err != nil {
		r.endPause(err)
		return
	}
	rs.proposed = true
	r.host.Wake(r) // another Flush must send the entry
}

// endReshape resumes writes after a reshape. It sends the commit index at once, because a new child
// needs the followers to apply the split.
func (r *Replica) endReshape() {
	if h := r.pause; h != nil && h.reshape != nil {
		r.endPause(nil)
	}
	if r.leading {
		r.flushCommitNotices()
		r.hooks.notify(SlotsChanged)
	}
}
