package standby

import (
	"context"
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/retry"
	"github.com/ringkv/ringkv/internal/kv/standby/steps"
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
	switch r := s.view().record; {
	case r.Point.Successor == s.clusterID && r.Diverged == "":
		isUrgent := s.view().question != nil && !failover // the primary has just handed over, and clients are waiting
		if refusal := s.checkSuccession(ctx, isUrgent); refusal != nil && failover {
			return s.refuseFailover(refusal)
		} else if refusal != nil {
			return refusal
		}
		return s.beginPromotion(ctx, Timeline{Previous: r.Timeline.Primary}, isUrgent)
	case failover:
		return s.failOver(ctx)
	case r.Diverged != "":
		return problemf(cluster.StandbyDiverged, "%s: %s", r.Diverged, recreate)
	}
	f, err := newFollower(s)
	if err != nil {
		return err
	}
	defer f.source.close()
	for atEnd := false; ctx.Err() == nil; {
		atEnd, err = f.source.read(ctx, atEnd)
		if p, known := errors.AsType[*problem](err); known && p.mayPass() && ctx.Err() == nil {
			s.setProblem(p)
			_ = sleep(ctx, retryDelay)
			continue
		}
		if err != nil {
			return err
		}
		before := s.view().advanced
		if ended, err := f.catchUp(ctx); ended || err != nil {
			return err
		}
		f.updateStatus(ctx, atEnd, s.view().advanced.After(before))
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

// alignToPoint brings all partitions to the record's point, and drops what an earlier follower has staged beyond it.
func (s *session) alignToPoint(ctx context.Context) error {
	point := s.view().record.Point
	if err := s.reach(ctx, point, map[uint32]bool{}); err != nil {
		return err
	}
	return s.stepEach(ctx, steps.Discard, point.slotMap().InOrder())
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
		current := f.view().record.Point
		target := f.backlog.next(current, f.source.spool.Memory()/2)
		if target == nil {
			return false, nil
		}
		if err := f.advance(ctx, current, target); err != nil {
			return false, explainSpool(err)
		}
		f.backlog.forget(target)
		f.source.reached(target)
		f.update(func() { f.advanced = time.Now() })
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
		return problemf(cluster.StandbyTooFarBehind, "%s: if this persists, recover that object, or else %s", damage, recreate)
	}
	if time.Since(f.source.progressedAt) < gapTimeout || f.source.log.CheckGaps(true) == nil && f.backlog.span() < gapTimeout/2 {
		return nil
	}
	return problemf(cluster.StandbyTooFarBehind, "the primary's archived log lacks entries that this standby needs: check that all nodes of "+
		"the primary are running and can archive their log, or else %s", recreate)
}

func (f *follower) advance(ctx context.Context, current, target *Point) error {
	if target.Bytes > current.Bytes && !f.host.Fits(int64(target.Bytes-current.Bytes)/int64(len(f.host.Map().Members))) {
		return problemf(cluster.StandbyNotEnoughRoom, "this standby has no memory for more of the primary's data: give its nodes more memory, "+
			"or add nodes")
	}
	// Reads would wait for the coordinator if this were left until the entries are executed.
	if err := f.arrange(ctx, f.plan(target, f.backlog.firstReshapes(current, target), nil), true); err != nil {
		return err
	}
	s := newStaging(f.session, &f.backlog, current, target)
	if err := s.run(ctx); err != nil {
		return err
	}
	err := f.change(ctx, func(r *record) {
		if r.Point = target; target.Standby == f.clusterID && current.Standby != f.clusterID {
			r.Rival = ""
		}
	})
	if err != nil {
		return err
	}
	return f.reach(ctx, target, s.unchanged)
}
