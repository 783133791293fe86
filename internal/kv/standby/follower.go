package standby

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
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
		if refusal := s.checkSuccession(ctx); refusal != nil && failover {
			return s.refuseFailover(refusal)
		} else if refusal != nil {
			return refusal
		}
		return s.beginPromotion(ctx, Timeline{Previous: r.Timeline.Primary})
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

// errDrainInterrupted means that more of the log was available. A failover then tries up to maxDrainRetries more times.
var errDrainInterrupted = errors.New("replication was interrupted")

const maxDrainRetries = 2

// failOver takes over with as much of the log as is still available.
func (s *session) failOver(ctx context.Context) error {
	damage, retries := "", maxDrainRetries
	// A primary that is still running accepts writes until its lease ends, so the standby keeps reading until then.
	for last := false; !last && s.view().record.Diverged == "" && s.view().record.Point.Successor == ""; {
		left := time.Until(s.view().leaseEnded)
		last = left <= 0
		var err error
		if damage, err = s.drain(ctx); err != nil && ctx.Err() == nil {
			last = time.Until(s.view().leaseEnded) < 3*drainTimeout // another attempt could delay the failover
			if last && retries > 0 && errors.Is(err, errDrainInterrupted) && !errors.Is(err, context.DeadlineExceeded) {
				last, left, retries = false, retryDelay, retries-1
			} else if last && damage == "" {
				s.opts.Logger.Warn("failing over without the rest of the primary's log", "error", err)
			}
			if err := s.reload(ctx); err != nil {
				return err
			}
		}
		if err := s.alignToPoint(ctx); err != nil {
			return err
		}
		if r := s.view().record; r.rival(s.clusterID) != "" {
			break // there is no lease to wait for
		}
		if !last {
			_ = sleep(ctx, min(left, time.Second)) // the next round fails if ctx has ended
		}
	}
	v := s.view()
	if v.record.Point.Successor == s.clusterID && v.record.Diverged == "" {
		return nil // the primary has handed over after all
	}
	if refusal := s.checkSuccession(ctx); refusal != nil {
		return s.refuseFailover(refusal)
	}
	if err := sleep(ctx, time.Until(v.leaseEnded)); err != nil {
		return err
	}
	if damage != "" {
		s.opts.Logger.Warn("failing over without the rest of the primary's log", "error", damage)
	}
	return s.beginPromotion(ctx, Timeline{Previous: v.record.Timeline.Primary, Failover: true, LogDamage: damage})
}

// drain follows the log to its end in each way that responds. It returns what has stopped it, unless that is only an unreachable primary.
func (s *session) drain(ctx context.Context) (damage string, _ error) {
	f, err := newFollower(s)
	if err != nil {
		return "", err
	}
	src := f.source
	defer src.close()
	var reads []func() (bool, error)
	if src.link != nil && (s.view().linkUp || src.archive == nil) {
		reads = append(reads, func() (bool, error) { return src.readDirect(ctx, false, drainTimeout) })
	}
	if src.archive != nil {
		look, cancel := context.WithTimeout(ctx, drainTimeout)
		defer cancel()
		if _, err = getMessage[Report](look, src.archive, s.view().record.Timeline.Primary+reportObject); err == nil {
			reads = append(reads, func() (atEnd bool, err error) {
				if atEnd, err = src.readArchive(ctx); err != nil {
					err = fmt.Errorf("%w: %w", errDrainInterrupted, err)
				}
				return atEnd, err
			})
		}
	}
	for _, read := range reads {
		for atEnd := false; !atEnd; {
			if atEnd, err = read(); err != nil {
				break
			}
			if ended, err := f.catchUp(ctx); err != nil {
				return "applying the log failed: " + err.Error(), fmt.Errorf("%w: %w", errDrainInterrupted, err)
			} else if ended {
				return "", nil
			}
		}
	}
	switch damage = f.damage(ctx); {
	case damage != "":
	case err != nil && src.archive != nil:
		damage = err.Error()
	case src.log.CheckGaps(true) != nil:
		damage = "the archived log has a gap"
	}
	return damage, err
}

// damage describes a corrupt or missing object of the archive that the standby has not got past, or returns "".
func (f *follower) damage(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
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
