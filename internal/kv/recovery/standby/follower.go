package standby

import (
	"context"
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/tasks"
)

// follower moves a standby from one consistent point of the primary to the next, in three rounds:
//
//  1. Each partition stores its entries up to the point, and makes reads wait.
//  2. The record gets the point. From then on, the standby can reach it without the primary.
//  3. Each partition executes its entries, and lets reads continue.
//
// No partition shows the new point while another still shows the old one. After an error, a follower must not be used again.
type follower struct {
	*session
	source  *source
	backlog backlog
}

// follow works in phaseStandby.
func (s *session) follow(ctx context.Context, failover bool) error {
	if err := s.alignToPoint(ctx); err != nil {
		return err
	}
	if err := s.rewindTime(ctx); err != nil {
		return err
	}
	switch r := s.view().record; {
	case r.Point.Successor == s.clusterID && r.Diverged == "":
		isUrgent := s.view().question != nil && !failover // the primary has just handed over, and clients are waiting
		if refusal, _ := s.checkSuccession(ctx, isUrgent); refusal != nil && failover {
			return s.refuseFailover(refusal)
		} else if refusal != nil {
			return refusal
		}
		return s.beginPromotion(ctx, Timeline{Previous: r.Timeline.Primary}, isUrgent)
	case failover:
		return s.failOver(ctx)
	case r.Diverged != "":
		return problemf(cluster.StandbyDiverged, "%s: %s", r.Diverged, recreateDiverged)
	case r.Copy != nil || s.view().copyDue:
		return s.takeCopy(ctx)
	}
	f, err := newFollower(s)
	if err != nil {
		return err
	}
	defer f.source.close()
	if r := s.view().record; !r.isBetweenPoints() { // the previous follower may have failed after it recorded the point
		s.deliverAnswers(ctx, r.Point)
	}
	for atEnd := false; ctx.Err() == nil; {
		if err := s.rewindTime(ctx); err != nil {
			return err
		}
		atEnd, err = f.source.read(ctx, atEnd)
		if p, known := errors.AsType[*problem](err); known && p.mayPass() && ctx.Err() == nil {
			s.setProblem(p)
			_ = tasks.Sleep(ctx, retryDelay)
			continue
		}
		if err != nil {
			return err
		}
		before := s.view().advanced
		if ended, err := f.catchUp(ctx); ended || err != nil {
			return err
		}
		if f.updateStatus(ctx, atEnd, s.view().advanced.After(before)); s.view().copyDue {
			return errInterrupted
		}
	}
	return ctx.Err()
}

// updateStatus records the outcome of reading and applying a part of the log. A follower starts at the standby's point, so what has
// stopped the previous one may still lie ahead until it has advanced or read everything.
func (f *follower) updateStatus(ctx context.Context, atEnd, advanced bool) {
	if p := f.view().problem; atEnd || advanced || p != nil && p.mayPass() {
		f.setProblem(f.checkGaps(ctx, atEnd))
	}
	if atEnd {
		f.update(func() { f.caughtUp = time.Now() })
	}
}

// alignToPoint brings all partitions to the record's point, and drops what an earlier follower has staged beyond it. If the record is
// between points, their reads keep waiting.
func (s *session) alignToPoint(ctx context.Context) error {
	r := s.view().record
	if r.Ahead == nil {
		if err := s.reach(ctx, r.Point, map[uint32]bool{}); err != nil {
			return err
		}
	}
	endsCopy := r.Copy != nil && r.Copy.IsStaged
	err := each(r.Point.slotMap().InOrder(), func(p uint32) error {
		discard := standbysteps.Step{Op: standbysteps.Discard, Partition: p, Hold: r.isBetweenPoints()}
		if endsCopy {
			discard.Index = r.Point.Partitions[p].Index
		}
		_, err := s.step(ctx, discard, nil)
		return err
	})
	if err != nil || !endsCopy {
		return err
	}
	return s.endCopy(ctx)
}

// damage describes a corrupt or missing object of the archive that the standby has not got past, or returns "".
func (f *follower) damage(ctx context.Context) string {
	ctx, cancel := retry.WithIdleTimeout(ctx, probeTimeout)
	defer cancel()
	damage, _ := f.source.log.Damage(ctx, f.view().record.Point.Time) // reading the log reports a failure of the bucket
	return damage
}

func newFollower(s *session) (*follower, error) {
	src, err := newSource(s)
	if err != nil {
		return nil, err
	}
	b := backlog{log: src.log, spool: src.spool, format: s.host.Map().Format(), partitions: map[uint32]*partitionBacklog{}}
	return &follower{s, src, b}, nil
}

// catchUp advances as far as the log has been read. ended is set if there is nothing more to follow.
func (f *follower) catchUp(ctx context.Context) (ended bool, err error) {
	if err := f.backlog.fill(); err != nil {
		return false, explainSpool(err)
	}
	for {
		r := f.view().record
		if r.Ahead != nil {
			f.backlog.skipTo(r.Ahead)
		}
		current := r.Point
		target := f.backlog.next(current, f.source.spool.Memory()/2)
		if target == nil {
			return false, nil
		}
		if err := f.advance(ctx, current, target); err != nil {
			return false, explainSpool(err)
		}
		f.backlog.forget(target)
		f.source.reached(target)
		f.update(func() {
			if f.advanced, f.backupRequest = time.Now(), (Request{}); f.isAtCopy {
				f.isAtCopy, f.copies = false, f.copies+1
			}
		})
		if f.view().record.Diverged != "" || target.Successor == f.clusterID {
			return true, nil
		}
		f.deliverAnswers(ctx, target)
	}
}

// gapTimeout is how long a standby waits for missing entries before its status says so. A former leader can archive them late.
const gapTimeout = time.Minute

// checkGaps returns a problem if the standby has read all of the log, and has found damage or has long been unable to use the later
// part. A gap at the end of a merged partition shows only in the points that pile up.
func (f *follower) checkGaps(ctx context.Context, atEnd bool) error {
	if !atEnd {
		return nil
	}
	if damage := f.damage(ctx); damage != "" {
		return problemf(cluster.StandbyTooFarBehind, "%s", damage).needsCopy(silenceTimeout)
	}
	if time.Since(f.source.progressedAt) < gapTimeout || f.source.log.CheckGaps(true) == nil && f.backlog.span() < gapTimeout/2 {
		return nil
	}
	return problemf(cluster.StandbyTooFarBehind, "the primary's archived log lacks entries that this standby needs: check that all nodes of "+
		"the primary are running and can archive their log").needsCopy(atOnce)
}

func (f *follower) advance(ctx context.Context, current, target *Point) error {
	if err := f.checkMemory(ctx, current, target); err != nil {
		return err
	}
	// Reads would wait for the coordinator if this were left until the entries are executed.
	if err := f.arrange(ctx, f.plan(target, f.backlog.firstReshapes(current, target), nil), true); err != nil {
		return err
	}
	s := newStaging(f.session, &f.backlog, current, target)
	if s.mayOverflow { // only this follower may have the rest of the entries, so not even a failover interrupts it
		ctx = f.ctx
	}
	if err := s.run(ctx); err != nil {
		return err
	}
	arrive := func(r *record) {
		if r.Point, r.Ahead = target, nil; target.Standby == f.clusterID && current.Standby != f.clusterID {
			r.Rival = ""
		}
	}
	if s.mayOverflow {
		return s.execute(ctx, target, arrive)
	}
	if err := f.change(ctx, arrive); err != nil {
		return err
	}
	return f.reach(ctx, target, s.unchanged)
}
