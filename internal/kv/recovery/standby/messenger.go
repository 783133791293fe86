package standby

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const (
	// A standby reports every directReportInterval, or through the bucket every bucketReportInterval. With maxLoss, the primary's
	// lease depends on the reports, so it confirms each new point there, but at most every leaseReportInterval.
	directReportInterval, bucketReportInterval, leaseReportInterval = 500 * time.Millisecond, 5 * time.Second, time.Second
	// unacceptedReportInterval applies while the primary has another standby. It is longer, so that the two cannot write in step.
	unacceptedReportInterval = bucketReportInterval * 3 / 2
	// announceInterval is how often a new primary calls its predecessor. It must be below checkTimeout.
	announceInterval = 2 * time.Second
	// bucketTimeout is how long the transfer of a message may be silent.
	bucketTimeout = 10 * time.Second
	// forgetAfter is how long a primary keeps logging points for a standby that does not report.
	forgetAfter = 24 * time.Hour
)

func (s *session) receiveTimeline(t *Timeline) error {
	if t.Previous != s.clusterID || t.Primary == s.clusterID || !t.Fork.isValid() || !t.Start.isValid() {
		return fmt.Errorf("this is cluster %s, and the timeline is not one that replaces it: %w", s.clusterID, cluster.ErrInvalid)
	}
	s.noteSuccessor(t)
	return nil
}

func (s *session) noteSuccessor(t *Timeline) {
	s.update(func() {
		if s.successor == nil || t.supersedes(s.successor) {
			s.successor = t
		}
	})
}

func (s *session) receiveReport(r *Report, direct bool) {
	s.update(func() {
		isNew := direct || *r != s.mailed
		// Only a report that was in the mailbox from the start has to be judged by its date, which a wrong clock can falsify.
		isFresh := direct || isNew && s.mailed != Report{}
		if !direct {
			s.mailed = *r
		}
		if !isFresh && time.Since(s.instantOf(r.Sent)) >= forgetAfter {
			return
		}
		if isNew && r.From == s.record.Standby {
			s.standbyHeard = time.Now()
		}
		if !s.heeds(&s.shared, r, isNew) || !isFresh && r.From == s.report.From && r.Sent <= s.report.Sent {
			return
		}
		if !direct && s.direct && time.Since(s.heard) < bucketReportInterval && (!isNew || r.From != s.report.From) {
			return // an older one
		}
		if r.Request.ID != "" {
			s.asked = time.Now()
		}
		first := s.heard.IsZero()
		s.checked = s.checked || direct && r.From != "" && r.From == s.record.Standby // the standby has not taken over
		if s.report, s.heard, s.direct = *r, time.Now(), direct; first && !isFresh {
			s.heard = s.instantOf(r.Sent)
		}
		if p, known := s.issued[r.Point]; known && r.From == s.record.Standby && p.leaseUntil.After(s.leaseUntil) {
			s.leaseUntil = p.leaseUntil
		}
	})
	s.releaseSeed(r.Seed)
}

func (s *session) checkRecipient(id string) error {
	if id != s.clusterID {
		return fmt.Errorf("this is cluster %s, not cluster %.32q: correct the address: %w", s.clusterID, id, cluster.ErrConflict)
	}
	return nil
}

// serveReport serves callReport.
func (s *session) serveReport(_ context.Context, r *Report) (struct{}, error) {
	err := s.checkRecipient(r.To)
	if err == nil {
		s.receiveReport(r, true)
	}
	return struct{}{}, err
}

// serveTimeline serves callTimeline. It replies once the cluster has stopped being the primary for good.
func (s *session) serveTimeline(ctx context.Context, t *Timeline) (*Report, error) {
	if err := s.receiveTimeline(t); err != nil {
		return nil, err
	}
	if err := s.await(ctx, func() bool { return !s.isFencing() }); err != nil {
		return nil, err
	}
	s.tellNodes(ctx, callRefresh, nil)
	v := s.view()
	return s.ownReport(&v), nil
}

func (s *session) ownReport(v *shared) *Report {
	r := &Report{
		From: s.clusterID, To: v.record.Timeline.Primary, Sent: s.now(), Role: v.record.role(),
		Timeline: v.record.Timeline.Number, Format: s.host.Map().Format(),
	}
	if p := v.record.Point; p != nil {
		r.Point, r.PointTime = p.ID, v.record.pointTime()
	}
	if m := s.host.Map(); m.BeganAsStandby() && m.Restore.Standby.Address != "" {
		_, r.Seed, _ = strings.Cut(m.Restore.Backup, "/")
	}
	r.Seed, r.Request = cmp.Or(v.usedSeed, r.Seed), v.backupRequest
	if v.question != nil && r.Request == (Request{}) {
		r.Request = v.question.Request
	}
	if status := s.status(v); status.Role == cluster.Standby && status.Reason != "" && !status.Reason.IsTransient() {
		r.Problem, r.Copying = fmt.Sprintf("%s: %s", status.Reason, status.Message), status.Reason == cluster.StandbyCopying
	}
	return r
}

// route is the way to the other cluster. It is not safe for concurrent use.
type route struct {
	bucket lazyBucket
	link   *link
}

// follows returns where the other cluster is. A former primary without a setting looks in its own backup location.
func (s *session) follows() (f cluster.Follow, open Opener) {
	settings := s.host.Map().Settings
	if settings.Follow.IsSet() || s.view().record.Timeline.Previous == "" || settings.Backups.LogSeconds == 0 {
		return settings.Follow, s.opts.Access.OpenFollow
	}
	return cluster.Follow{Location: settings.Backups.Location}, s.opts.Access.OpenBackups
}

// open returns the other cluster's backup location and HTTP port. Either may be nil.
func (r *route) open(s *session) (bucket.Bucket, *link, error) {
	f, open := s.follows()
	if r.link != nil && r.link.address != strings.TrimSuffix(f.Address, "/") {
		r.close()
	}
	if r.link == nil && f.Address != "" {
		r.link = newLink(f.Address, s.opts.Access)
	}
	b, err := r.bucket.open(open, f.Location)
	return b, r.link, err
}

func (r *route) close() {
	if r.link != nil {
		r.link.close()
		r.link = nil
	}
}

// sender sends the cluster's messages.
type sender struct {
	*session
	route
	reports  outbox // owned by the running call of mail
	stored   Report // the last one in the bucket
	storedAt time.Time
	mailing  chan *Report  // nil unless a report is on its way to the bucket; it receives nil if that fails
	timeline atomic.Uint64 // the last one that is in the bucket, or on its way there
}

func (s *sender) run() {
	defer s.close()
	for s.ctx.Err() == nil {
		select {
		case stored := <-s.mailing:
			if s.mailing = nil; stored != nil {
				s.stored = *stored
			} else {
				s.storedAt = time.Time{}
			}
		default:
		}
		v, interval := s.view(), announceInterval
		switch r := &v.record; {
		case !v.loaded:
		case r.Timeline.Primary == s.clusterID && r.Timeline.Start != nil && !r.Announced:
			s.announce(&r.Timeline)
		case r.Phase == phaseStandby && !v.failover, r.Phase == phaseSuperseded && v.fenced && s.stored.Role != cluster.Superseded:
			s.sendReport(&v)
			interval = directReportInterval
		}
		s.pause(s.ctx, interval, func() bool {
			return s.question != v.question || s.record.Phase != v.record.Phase || s.record.Timeline.Start != v.record.Timeline.Start ||
				s.fenced != v.fenced
		})
	}
}

// announce tells the former primary of its successor in both ways at once, because either may hang.
func (s *sender) announce(t *Timeline) {
	b, l, err := s.open(s.session)
	if b == nil {
		s.noteBucket(err)
	} else if s.timeline.Swap(t.Number) != t.Number {
		s.tasks.Go(func() {
			ctx, cancel := retry.WithIdleTimeout(s.ctx, bucketTimeout)
			defer cancel()
			holds, err := s.confirmClaim(ctx, b, t)
			if holds {
				err = putTimeline(ctx, b, t)
			}
			if s.noteBucket(err); !holds || err != nil {
				s.timeline.CompareAndSwap(t.Number, 0)
			}
		})
	}
	if l != nil {
		ctx, cancel := context.WithTimeout(s.ctx, dialTimeout)
		defer cancel()
		if report, err := call[Report](ctx, l, callTimeline, t); err == nil {
			s.receiveReport(report, true)
		}
	}
}

// sendReport reports directly if it can, and otherwise through the bucket.
func (s *sender) sendReport(v *shared) {
	b, l, _ := s.open(s.session)
	report, err := s.ownReport(v), error(nil)
	if l != nil {
		ctx, cancel := context.WithTimeout(s.ctx, dialTimeout)
		if _, err = call[struct{}](ctx, l, callReport, report); err != nil && ctx.Err() != nil {
			err = fmt.Errorf("%s does not respond", l.address)
		}
		cancel()
	}
	up := l != nil && err == nil
	s.noteLink(up, err)
	interval, rival, format := bucketReportInterval, "", 0
	if fork := v.record.Timeline.Fork; fork != nil { // a superseded cluster gets no points from its successor
		format = fork.Format
	}
	if p := v.record.Point; p != nil && v.record.Phase == phaseStandby {
		format = p.Format
		if rival = v.record.rival(s.clusterID); rival != "" {
			interval = unacceptedReportInterval
		} else if p.MaxLossSeconds > 0 && report.Point != s.stored.Point {
			interval = leaseReportInterval
		}
	}
	changed := report.Request != s.stored.Request || report.Timeline != s.stored.Timeline ||
		(report.Problem == "") != (s.stored.Problem == "")
	if up {
		s.stored = *report
	} else if b != nil && s.mailing == nil && (changed || time.Since(s.storedAt) >= interval) {
		s.mail(b, report, format, rival)
	}
}

// mail writes a report in the background, so that a bucket that hangs does not delay those to the HTTP port.
func (s *sender) mail(b bucket.Bucket, report *Report, format int, rival string) {
	result := make(chan *Report, 1)
	s.mailing, s.storedAt = result, time.Now()
	s.tasks.Go(func() {
		defer close(result)
		ctx, cancel := retry.WithIdleTimeout(s.ctx, bucketTimeout)
		defer cancel()
		number, err := s.reports.put(ctx, b, report, format, rival, s.opts.Now())
		if s.noteBucket(err); err == nil {
			result <- report
			s.tidyLater(b, reportsTo(report.To), number)
		}
	})
}
