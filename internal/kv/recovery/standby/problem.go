package standby

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// problem is an error with a reason for the status.
type problem struct {
	reason  cluster.StandbyReason
	message string
	// copyAfter, if set, is how long the problem may last before the standby takes a new copy.
	copyAfter time.Duration
	// isCostly is set if the failed attempt may have transferred much data.
	isCostly bool
}

func problemf(reason cluster.StandbyReason, format string, args ...any) *problem {
	return &problem{reason: reason, message: fmt.Sprintf(format, args...), isCostly: reason == cluster.StandbyNotEnoughRoom}
}

func (p *problem) Error() string { return p.message }

// mayPass reports whether the problem can end at any moment, without a change to this cluster.
func (p *problem) mayPass() bool {
	return p.reason == cluster.StandbyPrimaryUnreachable || p.reason == cluster.StandbyNotAccepted
}

// atOnce is the shortest problem.copyAfter. The problem must still occur twice, because an election can hide entries for a moment.
const atOnce = time.Second

// needsCopy marks a problem that a new copy of the primary resolves.
func (p *problem) needsCopy(after time.Duration) *problem {
	p.copyAfter = after
	return p
}

// mayCopy reports whether the standby can take a new copy by itself. Only the accepted one may use the primary's resources for that.
func (s *session) mayCopy(r *record) bool {
	return r.Phase == phaseStandby && r.rival(s.clusterID) == ""
}

// setProblem records why replication is stuck, or with nil that it is not.
func (s *session) setProblem(err error) {
	p, known := errors.AsType[*problem](err)
	if err != nil && !known {
		p = &problem{reason: cluster.StandbyUnavailable, message: err.Error()}
	}
	v := s.view()
	if p == nil && v.problem == nil {
		return
	}
	var since time.Time
	switch {
	case p != nil && p.copyAfter == 0 && p.reason == cluster.StandbyTooFarBehind: // a copy has failed, so it tries the log once more
		since = v.stuckSince
	case p == nil || p.copyAfter == 0:
	case s.mayCopy(&v.record):
		p, since = p.followedBy("It takes a new copy if this lasts"), cmp.Or(v.stuckSince, time.Now())
	default:
		p = p.followedBy("If this lasts, " + recreate)
	}
	if p != nil && (v.problem == nil || v.problem.reason != p.reason) {
		s.opts.Logger.Warn("replication between the clusters is interrupted; will retry", "reason", p.reason, "error", p.message)
	}
	isDue := !since.IsZero() && p.copyAfter > 0 && time.Since(since) >= p.copyAfter
	s.update(func() { s.problem, s.stuckSince, s.copyDue = p, since, isDue })
}

// followedBy returns the problem with another sentence.
func (p problem) followedBy(sentence string) *problem {
	p.message += ". " + sentence
	return &p
}

const (
	// retryDelay is the delay after a failure. After a problem it is stuckDelay, which doubles up to maxStuckDelay while costly
	// attempts make no progress.
	retryDelay                = 250 * time.Millisecond
	stuckDelay, maxStuckDelay = 5 * time.Second, time.Minute
)

// backoff computes the delays between attempts. The zero value is ready to use.
type backoff struct {
	next     time.Duration
	advanced time.Time // at the last failure
}

// after returns the delay after a failure, given shared.advanced.
func (b *backoff) after(err error, advanced time.Time) time.Duration {
	if !advanced.Equal(b.advanced) {
		b.next, b.advanced = 0, advanced
	}
	switch p, known := errors.AsType[*problem](err); {
	case !known:
		return retryDelay
	case !p.isCostly:
		return stuckDelay
	}
	b.next = min(max(2*b.next, stuckDelay), maxStuckDelay)
	return b.next
}
