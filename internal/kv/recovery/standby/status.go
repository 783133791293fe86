package standby

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// silenceTimeout is how long the other cluster may be silent before the status says so, in addition to the archive's interval.
	silenceTimeout = 10 * time.Second
	// checkTimeout is how long a primary that has just started waits to hear of a successor, if it cannot ask.
	checkTimeout = 5 * time.Second
)

const (
	becomingPrimary = "this cluster is becoming the primary"
	betweenPoints   = "It had no disk space to keep its last consistent point meanwhile, so it cannot be read or promoted until it has " +
		"reached the next"
)

// notice serves callNotice.
func (s *session) notice(ctx context.Context, _ *struct{}) (*Notice, error) {
	v, maxLoss := s.view(), s.maxLoss()
	looked := v.checked || !v.record.exists() || v.record.role() != cluster.Primary || time.Since(s.started) > checkTimeout
	n := &Notice{Checked: looked && !v.isFencing(), KeepLog: v.expectsDirectReader(), FormatLimit: s.formatLimit(&v)}
	n.Copying = v.report.Copying && time.Since(v.heard) < replaceAfter
	if v.record.exists() {
		n.Status = s.status(&v)
	}
	switch {
	case maxLoss == 0 || v.isOvertaken() || v.record.role() != cluster.Primary:
	case v.record.Standby != "":
		n.Lease = time.Until(v.leaseUntil)
	default: // no standby relies on the lease, unless this session is outdated
		r, err := s.readRecord(ctx)
		if err != nil {
			return nil, err
		}
		if r.Standby == "" {
			n.Lease = maxLoss
		}
	}
	return n, nil
}

// expectsDirectReader reports whether the cluster has a standby, or gets one in a switchover, that is not known to use the bucket.
func (v *shared) expectsDirectReader() bool {
	r := &v.record
	return r.Phase == phasePromoting && !r.Timeline.Failover || r.LogsPoints && (v.direct || v.report == Report{})
}

func (s *session) maxLoss() time.Duration {
	return time.Duration(s.host.Map().Settings.MaxLossSeconds) * time.Second
}

// enforcedMaxLoss returns the value for Point.MaxLossSeconds.
func (s *session) enforcedMaxLoss(r *record) int {
	if r.Standby == "" {
		return 0
	}
	return s.host.Map().Settings.MaxLossSeconds
}

func (s *session) status(v *shared) *cluster.StandbyStatus {
	r := &v.record
	status := &cluster.StandbyStatus{
		Role: r.role(), Writable: r.Phase == phasePrimary, Timeline: r.Timeline.Number, Peer: r.peer(s.clusterID),
		Reshapes: v.arranging.reshapes,
	}
	var p *problem
	switch status.Role {
	case cluster.Primary:
		p = s.describePrimary(v, status)
	case cluster.Standby:
		p = s.describeStandby(v, status)
		if p != nil && v.isSwitchoverPending() && (p.reason == cluster.StandbyPrimaryUnreachable || p.reason == cluster.StandbyPrimarySilent) {
			p = problemf(p.reason, "%s. A switchover has begun, and may complete when the primary returns; if the primary is lost, "+
				"run 'kvctl standby failover' here", p.message)
		}
		if r.isBetweenPoints() {
			p = cmp.Or(p, problemf(cluster.StandbyStarting, "catching up with the primary's log")).followedBy(betweenPoints)
		}
	case cluster.Superseded:
		fork := r.Timeline.Fork
		status.PeerRole, status.Point, status.Fork = cluster.Primary, fork.Time, fork.fork()
		status.Fork.Redefined = v.redefined
		p = problemf(cluster.StandbySuperseded, "cluster %s took over by a failover, with the writes up to %s: save the later ones with "+
			"'kvctl standby lost', then %s as a standby", r.Timeline.Primary, formatTime(fork.Time), cluster.StartOver)
	}
	needsLease := status.Writable && status.MaxLossSeconds > 0
	if p.isLackOfContact() && !needsLease && s.heldBackFor() == cluster.BackupDrill {
		p = problemf(cluster.StandbyDrill, "a drill does not contact the other cluster")
	}
	if p != nil {
		status.Reason, status.Message = p.reason, p.message
	}
	return status
}

// isSwitchoverPending reports whether the primary may have handed over after the standby's point.
func (v *shared) isSwitchoverPending() bool { return v.record.Point.Time < v.switchoverUntil }

// awaitsPredecessor reports whether the former primary has neither followed this timeline nor reported a problem. It can confirm the
// timeline before it has tried to follow.
func (v *shared) awaitsPredecessor() bool {
	start := v.record.Timeline.Start
	return !v.record.Announced || start != nil && v.report.Point == start.ID && v.report.Problem == ""
}

func (v *shared) transport() string {
	if v.direct {
		return "Direct"
	}
	return "Bucket"
}

func secondsBetween(from, to cluster.Millis) float64 { return float64(max(to-from, 0)) / 1000 }

func (s *session) describePrimary(v *shared, status *cluster.StandbyStatus) *problem {
	r, silent := &v.record, time.Since(cmp.Or(v.heard, s.started)) > replaceAfter
	status.MaxLossSeconds = s.enforcedMaxLoss(r)
	if backlog := s.host.Backlog(); r.Standby != "" && backlog.Bytes > 0 {
		status.RetainedBytes, status.RetentionBytes = backlog.Bytes, backlog.Limit
	}
	if r.Announced && r.Standby == "" && r.Timeline.Failover {
		status.PeerRole = cluster.Superseded
	}
	if r.Standby != "" && v.report.From == r.Standby {
		status.PeerRole, status.LastHeard, status.Transport = v.report.Role, s.dateOf(v.heard), v.transport()
		status.Point, status.LagSeconds = v.report.PointTime, secondsBetween(v.report.PointTime, v.report.Sent)
		next := bucketReportInterval
		if v.direct {
			next = directReportInterval
		}
		status.LagSeconds += max(time.Since(v.heard)-2*next, 0).Round(time.Millisecond).Seconds() // once a report is overdue
	}
	if r.Standby != "" && silent {
		status.LagSeconds = secondsBetween(cmp.Or(status.Point, s.dateOf(s.started)), s.now())
	}
	p, hasNoLease := s.problemOfPredecessor(v), status.MaxLossSeconds > 0 && time.Now().After(v.leaseUntil)
	switch {
	case r.Phase == phaseClosing:
		return problemf(cluster.StandbySwitchingOver, "writes are refused while the standby takes over")
	case p != nil:
	case r.Standby != "" && silent:
		p = problemf(cluster.StandbySilent, "the standby %s has stopped reporting: check that it is running and can reach this cluster or "+
			"write to its backup location%s", r.Standby, describeRetention(status))
	case status.MaxLossSeconds > 0 && r.Timeline.Start != nil && v.awaitsPredecessor() && !r.Timeline.Failover:
		return problemf(cluster.StandbyStarting, "with maxLoss, writes are refused until the former primary %s follows", r.Standby)
	case v.problem != nil:
		p = v.problem
	case v.report.From == r.Standby && v.report.Problem != "":
		p = problemf(cluster.StandbyNotFollowing, "the standby %s reports %.600s", r.Standby, v.report.Problem)
	case hasNoLease && !v.leaseUntil.IsZero():
		p = problemf(cluster.StandbySilent, "the standby %s has not confirmed the last %d s: check its load, and the latency of the network "+
			"or bucket between the clusters", r.Standby, status.MaxLossSeconds)
	}
	if p != nil && hasNoLease {
		status.MaxLossExceeded = true
		return p.followedBy("Meanwhile, writes are refused; remove maxLoss only if the standby has not been promoted")
	}
	return p
}

// problemOfPredecessor returns why the former primary does not follow this cluster, or does not know of it, or nil.
func (s *session) problemOfPredecessor(v *shared) *problem {
	r, fork := &v.record, v.record.Timeline.Fork
	switch {
	case fork == nil || !v.awaitsPredecessor() || r.Standby != "" && r.Standby != r.Timeline.Previous:
	case !r.Announced && v.bucketFailure.lasting:
		return v.problemOfBucket()
	case r.Standby == "":
	case s.isStranded(fork):
		return problemf(cluster.StandbyNotFollowing, "the former primary %s does not know where this cluster is: %s", r.Standby, tellAddress)
	case s.describeOlderFormat(fork) != "":
		return problemf(cluster.StandbyNotFollowing, "the former primary %s %s", r.Standby, s.describeOlderFormat(fork))
	}
	return nil
}

func describeRetention(status *cluster.StandbyStatus) string {
	if status.RetentionBytes == 0 {
		return ""
	}
	return fmt.Sprintf(". This cluster keeps %s of log for it, of at most %s on each node", units.Bytes(uint64(status.RetainedBytes)),
		units.Bytes(uint64(status.RetentionBytes)))
}

// pointTimeout returns how long a standby may go without a new point.
func (v *shared) pointTimeout() time.Duration {
	if v.direct {
		return silenceTimeout
	}
	return v.record.Point.archiveTimeout()
}

func (s *session) describeStandby(v *shared, status *cluster.StandbyStatus) *problem {
	r := &v.record
	status.Point, status.LagSeconds = r.pointTime(), secondsBetween(r.pointTime(), s.now())
	status.MaxLossSeconds, status.Transport, status.PeerRole = r.Point.MaxLossSeconds, v.transport(), cluster.Primary
	status.LacksConditionalWrites = v.lacksConditionalWrites
	status.SwitchoverSent = v.isSwitchoverPending() || time.Since(s.started) < requestLifetime // an earlier session may have sent it
	if f, _ := s.follows(); f.Address != "" && f.Location.URL == "" {
		status.Transport = "Direct"
	}
	heard := s.instantOf(r.Point.Time)
	if status.LastHeard = r.Point.Time; !v.advanced.IsZero() {
		heard, status.LastHeard = v.advanced, s.dateOf(v.advanced)
	}
	if r.Phase == phasePromoting {
		status.PeerRole = "" // the timeline is already this cluster's
		return problemf(cluster.StandbyPromoting, "%s", cmp.Or(v.problem, &problem{message: becomingPrimary}).message)
	}
	timeout := v.pointTimeout()
	switch {
	case r.Phase == phaseHandedOver:
		status.PeerRole, status.Transport = "", ""
		return problemf(cluster.StandbySwitchingOver, "this cluster has handed over to %s, and waits to hear that it is the primary; if that "+
			"cluster is lost, run 'kvctl standby failover' here", r.Standby)
	case r.rival(s.clusterID) != "":
		return problemOfRival(r.rival(s.clusterID))
	case v.refusal != nil && time.Since(v.refused) < silenceTimeout:
		return v.refusal
	case v.failover && time.Now().Before(v.leaseEnded):
		return problemf(cluster.StandbyPromoting, "waiting %s until maxLoss has stopped the former primary",
			time.Until(v.leaseEnded).Round(time.Second))
	case !v.arranging.since.IsZero() && (v.problem == nil || time.Since(v.arranging.since) > silenceTimeout):
		return v.arranging.problem()
	case v.problem != nil:
		return v.problem
	case v.failover:
		return problemf(cluster.StandbyPromoting, "reading the rest of the primary's log")
	case v.bucketFailure.lasting:
		return v.problemOfBucket()
	case time.Since(heard) <= timeout && v.linkFailure.lasting:
		return problemf(cluster.StandbyNotStreaming, "this standby follows through the bucket, with more lag, because it cannot use the "+
			"primary's address: %.400s", v.linkFailure.cause)
	case time.Since(heard) <= timeout:
		return nil
	case v.caughtUp.Sub(heard) <= timeout: // the primary may have sent points that the standby has not got to
		return problemf(cluster.StandbyStarting, "catching up with the primary's log after %s", formatTime(r.Point.Time))
	case time.Since(s.started) <= timeout:
		return problemf(cluster.StandbyStarting, "waiting for the next consistent point of the primary")
	}
	return problemf(cluster.StandbyPrimarySilent, "no consistent point has arrived since %s: the primary is down, is in a long "+
		"transaction, has a partition without a leader, or does not archive its log to the location that this cluster follows",
		formatTime(status.LastHeard))
}
