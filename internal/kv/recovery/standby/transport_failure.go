package standby

import (
	"cmp"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// linkTimeout is how long a standby falls back on the bucket before its status says so. It allows for a restart of the primary.
const linkTimeout = 30 * time.Second

// transportFailure describes a series of failed attempts to use the other cluster's backup location or HTTP port. It is zero after a
// success.
type transportFailure struct {
	cause    string
	since    time.Time
	attempts int
	lasting  bool // it is more than a lost request
}

// after returns the state after another attempt.
func (f transportFailure) after(err error, timeout time.Duration) transportFailure {
	if err == nil {
		return transportFailure{}
	}
	since := cmp.Or(f.since, time.Now())
	return transportFailure{backup.ProblemOf(err).Message, since, f.attempts + 1, time.Since(since) >= timeout}
}

// noteBucket records the result of sending a message through the bucket, or of checking it.
func (s *session) noteBucket(err error) {
	before := s.view().bucketFailure
	if next := before.after(err, probeTimeout); next != before && s.ctx.Err() == nil {
		if s.update(func() { s.bucketFailure = next }); next.lasting && !before.lasting {
			s.opts.Logger.Warn("cannot use the other cluster's backup location; will retry", "error", next.cause)
		}
	}
}

// noteLink records the result of a report to the HTTP port. Without an address, up is false and err is nil.
func (s *session) noteLink(up bool, err error) {
	v := s.view()
	if next := v.linkFailure.after(err, linkTimeout); up != v.linkUp || next != v.linkFailure {
		s.update(func() { s.linkUp, s.linkFailure = up, next })
	}
}

// problemOfBucket describes a lasting bucketFailure and its consequence.
func (v *shared) problemOfBucket() *problem {
	effect := "this standby cannot write to the primary's backup location, so the primary gets no reports and cannot be told of a promotion"
	switch {
	case v.record.role() == cluster.Primary:
		effect = "the former primary has not been told of this promotion, and may still accept writes. If it no longer exists, remove " +
			"spec.follow. Otherwise, restore access to its backup location"
	case v.linkUp:
		effect = "this standby streams directly, but cannot use the primary's backup location, which a failover needs"
	case v.record.Point.MaxLossSeconds > 0:
		effect += ". With maxLoss, it refuses writes meanwhile"
	}
	return problemf(cluster.StandbyBucketUnusable, "%s: %.400s", effect, v.bucketFailure.cause)
}

// heldBackFor returns why the cluster has no contact with the other one, or "".
func (s *session) heldBackFor() cluster.BackupReason {
	if s.opts.Access.Hold == nil {
		return ""
	}
	return cmp.Or(s.opts.Access.Hold(), &cluster.BackupProblem{}).Reason
}

// isLackOfContact reports whether a problem is normal for a drill. p may be nil.
func (p *problem) isLackOfContact() bool {
	return p != nil && (p.reason == cluster.StandbySilent || p.reason == cluster.StandbyBucketUnusable ||
		p.reason == cluster.StandbyNotStreaming || p.reason == cluster.StandbyPrimaryUnreachable)
}
