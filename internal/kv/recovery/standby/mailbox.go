package standby

import (
	"context"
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
	for s.ctx.Err() == nil {
		v := s.view()
		if v.loaded && (v.record.role() == cluster.Primary || v.record.Phase == phaseHandedOver || v.isStalled()) {
			_ = s.readMailbox(s.ctx, &own) // the backup manager reports problems with the location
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

func (s *session) readMailbox(ctx context.Context, own *lazyBucket) error {
	settings := s.host.Map().Settings.Backups
	if settings.LogSeconds == 0 {
		return nil
	}
	b, err := own.open(s.opts.Access.OpenBackups, settings.Location)
	if b == nil {
		return err
	}
	ctx, cancel := retry.WithIdleTimeout(ctx, bucketTimeout)
	defer cancel()
	var report *Report
	var reportErr error
	var reading sync.WaitGroup
	reading.Go(func() { report, reportErr = getMessage[Report](ctx, b, s.clusterID+reportObject) })
	if v := s.view(); !v.record.exists() {
		if reading.Wait(); report == nil && reportErr == nil {
			return nil // a standby reports before it is created, so there can be no successor
		}
	}
	timeline, err := getMessage[Timeline](ctx, b, s.clusterID+timelineObject)
	if reading.Wait(); err != nil {
		return err
	}
	if timeline != nil {
		_ = s.receiveTimeline(timeline) // a malformed one has no effect
	}
	if report != nil {
		s.receiveReport(report, false)
	}
	if !s.view().checked {
		s.update(func() { s.checked = true })
	}
	return reportErr
}
