package standby

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const (
	// A cluster with a standby reads its mailbox in a directory every pollInterval, and one without every lonePollInterval.
	pollInterval, lonePollInterval = 500 * time.Millisecond, 2 * time.Second
	// An object store charges for each request. A primary reads it every idlePollInterval unless a message may be urgent, and every
	// firstPollInterval if it has never had a standby.
	idlePollInterval, firstPollInterval = 5 * time.Second, 10 * time.Second
	// shortLease is the rest of a lease at which its renewal is urgent. It allows for two lost requests.
	shortLease = 2*retry.DefaultHedgeDelay + 2*time.Second
)

// receiveFromBucket polls the cluster's mailbox for as long as the session runs. A standby needs the archived log, so without
// archiving it has no mailbox.
func (s *session) receiveFromBucket() {
	var own lazyBucket
	var reports inbox
	for s.ctx.Err() == nil {
		v := s.view()
		if v.loaded && (v.record.role() == cluster.Primary || v.record.Phase == phaseHandedOver || v.isStalled()) {
			_ = s.readMailbox(s.ctx, &own, &reports) // the backup manager reports problems with the location
		}
		s.awaitNextPoll(&v)
	}
}

// awaitNextPoll waits until the mailbox is due again. polled is the state before the last poll.
func (s *session) awaitNextPoll(polled *shared) {
	scheme, _, _ := strings.Cut(s.host.Map().Settings.Backups.Location.URL, ":")
	r, interval, isBilled := s.view().record, lonePollInterval, bucket.IsService(scheme)
	switch {
	case r.LogsPoints:
		interval = pollInterval
	case isBilled && !r.exists():
		interval = firstPollInterval
	}
	s.pause(s.ctx, interval, func() bool { return s.loaded != polled.loaded || s.record.LogsPoints != r.LogsPoints })
	if !isBilled || !r.LogsPoints {
		return
	}
	rest := idlePollInterval - pollInterval
	if s.enforcedMaxLoss(&r) > 0 {
		rest = min(rest, time.Until(s.view().leaseUntil)-shortLease)
	}
	s.pause(s.ctx, rest, func() bool { return s.mayHaveUrgentMail(polled) })
}

// mayHaveUrgentMail reports whether a user may be waiting for the cluster to read its mailbox, or a successor would make it lose writes.
func (v *shared) mayHaveUrgentMail(polled *shared) bool {
	switch {
	case v.record.Phase != phasePrimary || !v.checked:
		return true
	case v.direct && time.Since(v.heard) < 2*directReportInterval: // a failover ends the reports
		return false
	}
	return v.changes != polled.changes || v.pace.isHurried() || time.Since(v.asked) < requestLifetime
}

// isStalled reports whether a standby gets no points. Its primary may then have reopened after an interrupted switchover.
func (v *shared) isStalled() bool {
	return v.record.Phase == phaseStandby && time.Since(v.advanced) > v.pointTimeout()
}

// openMailbox returns nil if the cluster has none.
func (s *session) openMailbox(own *lazyBucket) (bucket.Bucket, error) {
	settings := s.host.Map().Settings.Backups
	if settings.LogSeconds == 0 {
		return nil, nil
	}
	return own.open(s.opts.Access.OpenBackups, settings.Location)
}

func (s *session) readMailbox(ctx context.Context, own *lazyBucket, reports *inbox) error {
	b, err := s.openMailbox(own)
	if b == nil {
		return err
	}
	ctx, cancel := retry.WithIdleTimeout(ctx, bucketTimeout)
	defer cancel()
	var reportErr error
	var reading sync.WaitGroup
	reading.Go(func() {
		reportErr = reports.read(ctx, b, s.clusterID, s.host.Map().Format(), func(r *Report) { s.receiveReport(r, false) })
	})
	if v := s.view(); !v.record.exists() {
		reading.Wait()
		if reports.isEmpty() && reportErr == nil {
			return nil // a standby reports before it is created, so there can be no successor
		}
	}
	err = s.readTimelines(ctx, b)
	if err == nil && !s.view().checked {
		s.update(func() { s.checked = true })
	}
	reading.Wait()
	return errors.Join(err, reportErr)
}

// readTimelines looks for a successor. If the timelineObject is from an earlier promotion, the bucket may have refused to replace it; see
// putTimeline.
func (s *session) readTimelines(ctx context.Context, b bucket.Bucket) error {
	last, err := getMessage[Timeline](ctx, b, s.clusterID+timelineObject)
	if last == nil {
		return err
	}
	_ = s.receiveTimeline(last) // a malformed one has no effect
	r := s.view().record
	first := r.Timeline.Number + 1
	if !r.Announced { // the predecessor may yet begin a timeline with the same number
		first--
	}
	for number := max(first, last.Number+1); number <= r.Timeline.Number+1; number++ {
		t, err := getMessage[Timeline](ctx, b, historyObject(s.clusterID, number))
		if err != nil {
			return err
		}
		if t != nil {
			_ = s.receiveTimeline(t)
		}
	}
	return nil
}
