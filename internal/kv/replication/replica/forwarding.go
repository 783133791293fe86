package replica

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Forwarding is the retry state of a forwarded write; see package dedup.
type Forwarding struct {
	// ID identifies the write in the cluster and is the same for all retries.
	ID uint64
	// Term is the term of the leader to which the write was last sent.
	Term uint64
	// LostTerm is the last term whose leader may have executed the write without replying, or 0.
	LostTerm uint64
	// Age is an upper bound, in nanoseconds, on the time since the first attempt, measured when the sender knew of the
	// current leader.
	Age int64
	// LostAt is the monotonic time at which the sender noticed that the leader of LostTerm had failed.
	LostAt int64
	// ClearedTerm is the term in which a leader on this node has found that no earlier attempt was executed, or 0.
	ClearedTerm uint64

	since, sinceWall int64 // time of the first attempt, in nanoseconds on the sender's clocks
}

// TakesRequestID reports whether the request is a write that is resent with a Forwarding if its leader does not reply. A blocking command
// has an ID of its own. Priority commands can be repeated or resolved without one, but the reply of a transaction's finish would be lost.
func (r *Request) TakesRequestID() bool {
	spec := r.Call.Spec
	return r.IsWrite() && r.Wait == nil && (spec.Flags&command.Priority == 0 || spec.Step == command.StepFinish)
}

// MarkForwarded records that the write is being sent to the leader of term with the given request ID.
func (r *Request) MarkForwarded(term, id uint64, clock Clock) {
	if r.Forwarding == nil {
		r.Forwarding = new(Forwarding)
	}
	r.Forwarding.markSent(term, id, r.Forwarding.LostTerm != 0, clock)
}

// markSent records an attempt. It counts as the first unless an earlier one was lost.
func (f *Forwarding) markSent(term, id uint64, lost bool, clock Clock) {
	now, wall := ReadBoth(clock)
	if !lost {
		*f = Forwarding{ID: id, since: now, sinceWall: wall}
	}
	f.Term, f.Age = term, ageOf(now-f.since, wall-f.sinceWall)
}

// ageOf returns an upper bound on elapsed time, given how far each clock has advanced. The monotonic clock may stop
// during a suspension and the wall clock may be set back, so if they disagree, the age is unbounded.
func ageOf(monotonic, wall int64) int64 {
	if time.Duration(wall-monotonic).Abs() > clockJumpTolerance+time.Duration(monotonic/driftDivisor) {
		return -distantPast
	}
	return max(monotonic, wall)
}

// MarkLost records that the outcome of the last attempt is unknown.
func (f *Forwarding) MarkLost(now int64) { f.LostTerm, f.LostAt = f.Term, now }

// IsCleared reports whether the leader that has a resent write knows that no earlier attempt was executed. f may be nil.
func (f *Forwarding) IsCleared() bool { return f != nil && f.ClearedTerm > f.LostTerm }

// MayHaveExecuted reports whether an earlier attempt of the request may have been executed.
func (r *Request) MayHaveExecuted() bool {
	return r.Wait != nil && r.Wait.Lost || r.Forwarding != nil && r.Forwarding.LostTerm != 0
}
