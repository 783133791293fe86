package standby

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/tasks"
)

// A failover first drains the primary's log. What it does about a failure depends on whether the writes behind it can still be had:
//
//	the primary does not respond, or refuses         it goes ahead; that is what a failover is for
//	the archived log is corrupt or has a gap         it goes ahead, and reports the damage
//	the bucket, or a primary that responds, fails    it retries, and is then refused unless the loss is accepted
//	the standby cannot apply the log                 the same
//	a running primary cannot be told                 it is refused unless the loss is accepted, because both would accept writes
//	the standby is left between points               it is refused

const (
	// drainTimeout is how long a failover tries to read the log without progress.
	drainTimeout = 15 * time.Second
	// maxDrainRetries is how often it repeats a round that has failed for a reason that waiting does not resolve.
	maxDrainRetries = 2
)

// drainer reads the rest of the log in rounds.
type drainer struct {
	*session
	timeout       time.Duration
	primaryIsDown bool // as of the last round that asked
}

// drainError means that writes remain which the standby could still get.
type drainError struct {
	cause   string
	mayPass bool // without an administrator
	isFinal bool // the round has already waited for long
}

func (e *drainError) Error() string { return e.cause }

const acceptLossFlags = "'kvctl standby failover --accept-loss' or spec.promote.acceptLoss"

var errBetweenPoints = problemf(cluster.StandbyFailoverRefused, "this standby has no consistent point to take over from, because it had "+
	"no disk space to keep one while it catches up: wait for it if the primary is running, and otherwise restore a backup")

// failOver takes over with all of the log that is still available.
func (s *session) failOver(ctx context.Context) error {
	d := drainer{session: s, timeout: drainTimeout}
	if v := s.view(); v.acceptLoss && time.Since(v.refused) < time.Minute { // the refused failover has already waited
		d.timeout = probeTimeout
	}
	damage, err := d.run(ctx)
	v := s.view()
	rest, remains := errors.AsType[*drainError](err)
	switch {
	case err != nil && !remains:
		return err
	case v.record.isBetweenPoints():
		return s.refuseFailover(errBetweenPoints)
	case v.record.Point.Successor == s.clusterID && v.record.Diverged == "":
		return nil // the primary has handed over after all
	case remains && !v.acceptLoss && v.record.Diverged == "":
		return s.refuseFailover(problemf(cluster.StandbyFailoverRefused, "the failover was stopped, because it would lose writes after %s "+
			"that may still exist: %.500s. Resolve that and fail over again, or give those writes up with %s",
			formatTime(v.record.Point.Time), rest, acceptLossFlags))
	case remains:
		damage = rest.cause
	}
	isUrgent := remains && rest.mayPass // the bucket has had its time
	refusal, claimErr := s.checkSuccession(ctx, isUrgent)
	if refusal == nil && claimErr != nil && !v.acceptLoss && d.needsBucketToFence(&v) {
		refusal = problemf(cluster.StandbyFailoverRefused, "the failover was stopped, because the primary was running a moment ago and would "+
			"keep accepting writes: this standby cannot write to its backup location: %.400s. Resolve that or stop the primary, and fail over "+
			"again, or give those writes up with %s", backup.ProblemOf(claimErr).Message, acceptLossFlags)
	}
	if refusal != nil {
		return s.refuseFailover(refusal)
	}
	if err := tasks.Sleep(ctx, time.Until(v.leaseEnded)); err != nil {
		return err
	}
	if damage != "" {
		s.opts.Logger.Warn("failing over without the rest of the primary's log", "error", damage)
	}
	return s.beginPromotion(ctx, Timeline{Previous: v.record.Timeline.Primary, Failover: true, LogDamage: damage}, isUrgent)
}

// needsBucketToFence reports whether the primary may be running, and only its mailbox can stop it.
func (d *drainer) needsBucketToFence(v *shared) bool {
	if hold := d.heldBackFor(); hold == cluster.BackupDrill || hold == cluster.BackupCopy {
		return false // it is not meant to stop
	}
	f, _ := d.follows()
	isReachable := f.Address != "" && !d.primaryIsDown
	return v.leaseEnded.IsZero() && !isReachable && time.Since(v.recorded) <= v.record.Point.archiveTimeout()
}

// run returns the result of the last round. A primary that is still running accepts writes until its lease ends, so that round begins
// after the lease.
func (d *drainer) run(ctx context.Context) (damage string, err error) {
	progressed := time.Now()
	for retries := maxDrainRetries; ; {
		before := d.view()
		if before.record.Diverged != "" || before.record.Point.Successor != "" || before.record.Copy != nil {
			return damage, err
		}
		lease := time.Until(before.leaseEnded)
		if damage, err = d.round(ctx); err != nil {
			if err := d.reload(ctx); err != nil {
				return "", err
			}
		}
		if err := d.alignToPoint(ctx); err != nil {
			return "", err
		}
		r := d.view().record
		rest, remains := errors.AsType[*drainError](err)
		if !remains || r.Point.ID != before.record.Point.ID {
			progressed = time.Now()
		}
		switch {
		case r.rival(d.clusterID) != "": // there is no lease to wait for
			return damage, nil
		case lease > 0:
		case !remains || rest.isFinal:
			return damage, err
		case retries > 0:
			retries--
		case !rest.mayPass || time.Since(progressed) >= d.timeout:
			return damage, err
		}
		if remains {
			d.setProblem(problemf(cluster.StandbyPromoting, "%s; retrying", rest))
		}
		_ = tasks.Sleep(ctx, min(max(lease, retryDelay), time.Second)) // the next round fails if ctx has ended
	}
}

// round follows the log to its end, directly and then in the bucket. It describes any damage at which the log ends. The error is a
// *drainError.
func (d *drainer) round(ctx context.Context) (damage string, _ error) {
	if f, _ := d.follows(); !f.IsSet() {
		return "", nil
	}
	f, err := newFollower(d.session)
	if err != nil {
		return "", &drainError{cause: err.Error()}
	}
	src := f.source
	defer src.close()
	var rest error
	if d.primaryResponds(ctx, src) {
		ended, err := f.drain(ctx, func() (bool, error) { return src.readDirect(ctx, false, d.timeout) })
		switch {
		case ended:
			return "", err
		case err == nil && src.seen == d.view().record.Point.ID:
			return "", nil // the bucket has no later point
		case err != nil && !isRefusal(err):
			_, rest = classifyRead("the log of the running primary", err)
		}
	}
	if src.archive != nil {
		ended, err := f.drain(ctx, func() (bool, error) { return src.readArchive(ctx, d.timeout) })
		if err != nil && !ended {
			damage, err = classifyRead("the archived log", err)
		}
		if err != nil || ended {
			return "", err
		}
	}
	if object := f.damage(ctx); object != "" {
		damage = object
	} else if damage == "" && src.log.CheckGaps(true) != nil {
		damage = "the archived log has a gap"
	}
	return damage, rest
}

// primaryResponds reports whether the log can be read directly. It does not delay the failover for a primary that is known to be down.
func (d *drainer) primaryResponds(ctx context.Context, src *source) bool {
	v := d.view()
	if src.link == nil || d.primaryIsDown && time.Until(v.leaseEnded) < probeTimeout {
		return false
	}
	timeout := probeTimeout
	if v.linkFailure.attempts > 1 && src.archive != nil {
		timeout = urgentTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := call[vacancy](ctx, src.link, callVacancy, nil)
	d.primaryIsDown = err != nil
	return err == nil
}

// drain applies what read provides, up to its end or its error. ended is set if the follower cannot continue with another source.
func (f *follower) drain(ctx context.Context, read func() (atEnd bool, _ error)) (ended bool, err error) {
	for atEnd := false; !atEnd && !ended; {
		if atEnd, err = read(); err != nil {
			return false, err
		}
		if ended, err = f.catchUp(ctx); errors.Is(err, context.DeadlineExceeded) {
			return true, &drainError{cause: "applying the log timed out; a split or merge needs the coordinator and most nodes", isFinal: true}
		} else if err != nil {
			return true, &drainError{cause: "applying the log failed: " + err.Error()}
		}
	}
	return ended, nil
}

// classifyRead converts the error from reading a log to either damage or a *drainError.
func classifyRead(log string, err error) (damage string, _ error) {
	reason := unreachable(err).reason
	if reason == cluster.StandbyTooFarBehind || reason == cluster.StandbyDiverged || backup.ProblemOf(err).Reason == cluster.BackupDamaged {
		return err.Error(), nil
	}
	return "", &drainError{
		cause:   fmt.Sprintf("%s cannot be read: %v", log, explainSpool(err)),
		mayPass: reason == cluster.StandbyPrimaryUnreachable && !errors.Is(err, bucket.ErrNoBucket),
		isFinal: errors.As(err, new(retry.TimeoutError)),
	}
}
