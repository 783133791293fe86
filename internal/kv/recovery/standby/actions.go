package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/tasks"
)

// answerTimeout is how long a switchover waits for the primary's first answer. While points keep arriving, as through a slow bucket, it
// waits up to maxAnswerTimeout.
const answerTimeout, maxAnswerTimeout = 20 * time.Second, time.Minute

// question is a request to the primary that an action waits for. All fields but Request are guarded by session.mu.
type question struct {
	Request
	point  *Point // from the first answer
	answer *Answer
	// For a verification, the standby's own digests at that point.
	digests    map[uint32]uint64
	digestsErr error
}

func refusef(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), cluster.ErrConflict)
}

// act serves callAct.
func (s *session) act(ctx context.Context, r *cluster.StandbyRequest) (*cluster.StandbyResult, error) {
	if r.ClusterID != s.clusterID {
		return nil, fmt.Errorf("this node belongs to cluster %q, but the request is for %q: %w",
			s.clusterID, r.ClusterID, cluster.ErrWrongCluster)
	}
	result := &cluster.StandbyResult{}
	var err error
	switch r.Action {
	case cluster.ActionStatus:
		if t := s.view().record.Timeline; t.Primary == s.clusterID && t.Fork != nil {
			result.Point, result.Failover, result.LogDamage = t.Fork.Time, t.Failover, t.LogDamage
		}
	case cluster.ActionWait:
		var q question
		if q, err = s.ask(ctx, Request{Kind: requestPoint}); err == nil {
			result.Point = q.point.Time
		}
	case cluster.ActionVerify:
		err = s.verify(ctx, result)
	case cluster.ActionSwitchover, cluster.ActionFailover:
		err = s.takeOver(ctx, r, result)
	default:
		err = fmt.Errorf("unknown action %.32q: %w", r.Action, cluster.ErrInvalid)
	}
	v := s.view()
	result.Status = *s.status(&v)
	return result, err
}

const notConfigured = "this standby does not know where its primary is: set spec.follow, or run 'kvctl standby follow ADDRESS'"

// checkFollowing returns an error unless the cluster is a standby that can reach later points.
func (s *session) checkFollowing() error {
	v := s.view()
	switch status := s.status(&v); {
	case status.Role == cluster.Primary:
		return refusef("this cluster is the primary: run the command on its standby")
	case v.record.Phase != phaseStandby && v.record.Phase != phaseDemoting || v.failover,
		status.Reason == cluster.StandbyDiverged,
		status.Reason == cluster.StandbyBucketUnusable && !v.linkUp,
		status.Reason == cluster.StandbyTooFarBehind && v.record.Point.Successor == "" && !s.mayCopy(&v.record):
		return refusef("%s", status.Message)
	}
	if f, _ := s.follows(); !f.IsSet() {
		return refusef(notConfigured)
	}
	return nil
}

// ask sends a request to the primary, and waits until the standby has reached the point that answers it. A request for a switchover
// is answered only if it is refused, and otherwise ends with the promotion.
func (s *session) ask(ctx context.Context, r Request) (question, error) {
	for {
		if result, err := s.askOnce(ctx, r); !errors.Is(err, errAnswerSkipped) {
			return result, err
		}
	}
}

var errAnswerSkipped = errors.New("a new copy may have skipped the point with the answer")

func (s *session) askOnce(ctx context.Context, r Request) (result question, err error) {
	copies := s.view().copies
	// A cluster that has just handed over is about to hear that it is the standby.
	s.pause(ctx, answerTimeout, func() bool { return s.record.Phase != phaseHandedOver })
	if err := s.checkFollowing(); err != nil {
		return result, err
	}
	r.ID = cluster.NewClusterID()
	q := &question{Request: r}
	for mine := false; !mine; {
		if err := s.await(ctx, func() bool { return s.question == nil }); err != nil {
			return result, err
		}
		s.update(func() {
			if mine = s.question == nil; mine {
				s.question = q
			}
		})
	}
	defer s.update(func() { s.question = nil })
	err = s.await(ctx, func() bool {
		result = *q
		verified := q.digests != nil || q.digestsErr != nil
		return q.answer != nil && (q.answer.Digests == nil || verified) || s.record.Diverged != "" || s.failover ||
			s.copies != copies || s.record.Phase != phaseStandby && s.record.Phase != phaseDemoting
	})
	switch {
	case err != nil, result.answer == nil && r.Kind == requestSwitchover && s.view().record.Timeline.Primary == s.clusterID:
		return result, err
	case s.view().copies != copies:
		return result, errAnswerSkipped
	case result.answer == nil:
		return result, cmp.Or(s.checkFollowing(), errNoManager)
	case result.answer.Refusal != "":
		return result, refusef("%s", result.answer.Refusal)
	}
	return result, nil
}

// deliverAnswers passes the answers in a point to the action that waits for them. The standby stays at the point meanwhile.
func (s *session) deliverAnswers(ctx context.Context, p *Point) {
	for _, a := range p.Answers {
		q := s.view().question
		switch {
		case q == nil || q.ID != a.Request:
		case a.Verifying:
			set, err := s.opts.Backups.Snapshot(ctx)
			s.update(func() {
				q.point, q.answer = p, nil // digests that have already arrived are of another point
				q.digests, q.digestsErr = nil, err
			})
			if err == nil {
				s.tasks.Go(func() {
					digests, err := digestsOf(s.ctx, set)
					s.update(func() {
						if q.point == p { // a new manager of the primary answers again
							q.digests, q.digestsErr = digests, err
						}
					})
				})
			}
		default:
			s.update(func() { q.point, q.answer = cmp.Or(q.point, p), &a })
		}
	}
}

func (s *session) verify(ctx context.Context, result *cluster.StandbyResult) error {
	q, err := s.ask(ctx, Request{Kind: requestVerify})
	if err = cmp.Or(err, q.digestsErr); err != nil {
		return err
	}
	result.Point = q.point.Time
	for _, p := range slices.Sorted(slices.Values(q.point.slotMap().InOrder())) {
		if result.Compared++; q.digests[p] != q.answer.Digests[p] {
			result.Different = append(result.Different, p)
		}
	}
	return nil
}

// takeOver promotes the cluster, unless it has already begun the requested timeline.
func (s *session) takeOver(ctx context.Context, r *cluster.StandbyRequest, result *cluster.StandbyResult) error {
	v := s.view()
	var err error
	switch t := v.record.Timeline; {
	case t.Number == r.Timeline && t.Primary == s.clusterID && t.Fork != nil && v.record.Phase != phaseHandedOver:
	case v.record.role() == cluster.Primary:
		return refusef("this cluster is already the primary: run the command on its standby")
	case v.record.Phase == phaseSuperseded:
		return refusef("%s", s.status(&v).Message)
	case r.Timeline != t.Number+1:
		return refusef("the next timeline is %d, not %d", t.Number+1, r.Timeline)
	case r.Action == cluster.ActionFailover && v.record.Copy != nil && v.record.isBetweenPoints(): // it would only interrupt the copy
		return refusef("%s", errBetweenPoints)
	case r.Action == cluster.ActionFailover:
		s.requestFailover(r.AcceptLoss)
	default:
		err = s.switchOver(ctx)
	}
	if err == nil {
		err = s.awaitTimeline(ctx, r)
	}
	if err != nil {
		return err
	}
	t := s.view().record.Timeline
	if t.Primary != s.clusterID {
		return refusef("cluster %s has become the primary of timeline %d first", t.Primary, t.Number)
	}
	if !t.Failover && s.maxLoss() > 0 { // writes need the first confirmation of the new standby
		s.pause(ctx, answerTimeout, func() bool { return time.Now().Before(s.leaseUntil) })
	}
	s.tellNodes(ctx, callRefresh, nil)
	if f, _ := s.follows(); t.Failover && f.Address != "" { // so that the result can say whether the former primary has stopped
		s.pause(ctx, 500*time.Millisecond, func() bool { return s.record.Announced })
	}
	result.Point, result.Failover, result.LogDamage = t.Fork.Time, t.Failover, t.LogDamage
	return nil
}

// awaitTimeline waits until the requested timeline has begun, or a failover is refused.
func (s *session) awaitTimeline(ctx context.Context, r *cluster.StandbyRequest) error {
	var refusal *problem
	err := s.await(ctx, func() bool {
		if s.record.Timeline.Number >= r.Timeline {
			return s.record.Phase != phasePromoting
		}
		if r.Action == cluster.ActionFailover {
			refusal = s.refusal
		}
		return refusal != nil
	})
	if refusal != nil {
		return refusef("%s", refusal.message)
	}
	return err
}

const tellAddress = "run 'kvctl standby follow ADDRESS' there, with the address of this cluster's HTTP port"

// isStranded reports whether the primary that logged a point would not find this cluster after a switchover. Without a setting, it
// looks in its own backup location.
func (s *session) isStranded(p *Point) bool {
	own := s.host.Map().Settings.Backups
	f, _ := s.follows()
	return !p.HasFollow && (p.LogSeconds == 0 || own.LogSeconds == 0 || f.Location.URL != "" && f.Location.URL != own.Location.URL)
}

// switchOver first catches up, so that writes stop only briefly, and only if both clusters work.
func (s *session) switchOver(ctx context.Context) error {
	begun := time.Now()
	first, cancel := context.WithTimeout(ctx, maxAnswerTimeout)
	defer cancel()
	s.tasks.Go(func() {
		for wait := answerTimeout; wait > 0 && tasks.Sleep(first, wait) == nil; {
			wait = answerTimeout - time.Since(s.view().advanced)
		}
		cancel()
	})
	q, err := s.ask(first, Request{Kind: requestPoint, Probe: s.maxLoss() > 0})
	if v := s.view(); err != nil && v.record.Timeline.Primary == s.clusterID && v.record.Phase != phaseHandedOver {
		return nil // an earlier request has reached the primary
	} else if err != nil && errors.Is(err, first.Err()) {
		why := cmp.Or(s.status(&v).Message, "it has not responded, or this standby has not caught up")
		return refusef("the primary did not confirm within %s (%s). Nothing was changed; if the primary is lost, use failover",
			time.Since(begun).Round(time.Second), why)
	} else if err != nil {
		return err
	}
	if s.maxLoss() > 0 && s.isStranded(q.point) {
		return refusef("with maxLoss, this cluster accepts writes only while the other follows it, but the primary does not know where this "+
			"cluster is. Nothing was changed; first %s", tellAddress)
	}
	if why := s.describeOlderFormat(q.point); s.maxLoss() > 0 && why != "" {
		return refusef("with maxLoss, this cluster accepts writes only while the other follows it, but the primary %s. Or remove maxLoss "+
			"here. Nothing was changed", why)
	}
	s.update(func() { s.switchoverUntil = q.point.Time + cluster.Millis(requestLifetime.Milliseconds()) })
	if q, err = s.ask(ctx, Request{Kind: requestSwitchover, After: q.point.ID}); q.answer != nil {
		s.update(func() { s.switchoverUntil = 0 })
	}
	return err
}

// requestFailover ends the reports, and with them the primary's lease. That began before the standby reached its last point.
func (s *session) requestFailover(acceptLoss bool) {
	s.update(func() {
		if s.acceptLoss = acceptLoss || s.failover && s.acceptLoss; s.failover {
			return
		}
		s.failover, s.leaseEnded, s.refusal = true, time.Time{}, nil
		if lease := time.Duration(s.record.Point.MaxLossSeconds) * time.Second; lease > 0 && s.record.Phase != phaseHandedOver {
			s.leaseEnded = s.recorded.Add(lease + lease/10) // a tenth for the drift of clocks
		}
	})
}

// obeySettings carries out cluster.Settings.Promote, for as long as the session runs.
func (s *session) obeySettings() {
	for tasks.Sleep(s.ctx, tickInterval) == nil {
		want, v := s.host.Map().Settings.Promote, s.view()
		if !v.loaded || v.record.role() != cluster.Standby || want.Timeline != v.record.Timeline.Number+1 {
			continue
		}
		if v.record.Phase == phaseHandedOver && want.Action == cluster.ActionSwitchover {
			continue // the other cluster is beginning that timeline, and both have the setting
		}
		ctx, cancel := context.WithCancel(s.ctx)
		s.tasks.Go(func() { // a failover must not wait for a switchover that cannot succeed
			_ = poll(ctx, func() bool { return s.host.Map().Settings.Promote != want })
			cancel()
		})
		request := cluster.StandbyRequest{Action: want.Action, Timeline: want.Timeline, AcceptLoss: want.AcceptLoss}
		err := s.takeOver(ctx, &request, &cluster.StandbyResult{})
		if err != nil && ctx.Err() == nil {
			s.opts.Logger.Warn("the requested promotion was refused; will retry", "action", want.Action, "error", err)
			_ = tasks.Sleep(ctx, stuckDelay)
		}
		cancel()
	}
}
