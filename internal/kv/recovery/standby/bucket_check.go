package standby

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// bucketCheckInterval is how often a standby that streams directly checks that it could fall back on the bucket.
const bucketCheckInterval = 30 * time.Second

// checkSpareBucket checks the bucket while the standby has no other use for it, for as long as the session runs.
func (s *session) checkSpareBucket() {
	var spare lazyBucket
	var checks cursor
	var timeline uint64
	var since time.Time // a new primary takes a while to archive its log
	isSpare := func(v *shared) bool { return v.linkUp && v.record.Phase == phaseStandby }
	for s.await(s.ctx, func() bool { return isSpare(&s.shared) }) == nil && s.ctx.Err() == nil {
		v, interval := s.view(), bucketCheckInterval
		f, open := s.follows()
		b, err := spare.open(open, f.Location)
		if b != nil && isSpare(&v) {
			if v.record.Timeline.Number != timeline {
				timeline, since = v.record.Timeline.Number, time.Now()
			}
			err = s.checkBucket(s.ctx, b, &checks, &v.record, time.Since(since) > v.record.Point.archiveTimeout())
		}
		if s.noteBucket(err); err != nil {
			interval = stuckDelay
		}
		s.pause(s.ctx, interval, func() bool { return !isSpare(&s.shared) })
	}
}

// checkBucket makes each kind of request that a failover needs.
func (s *session) checkBucket(ctx context.Context, b bucket.Bucket, checks *cursor, r *record, expectsLog bool) error {
	ctx, cancel := retry.WithIdleTimeout(ctx, bucketTimeout)
	defer cancel()
	primary := r.Timeline.Primary
	switch dirs, err := b.ListDirs(ctx, primary+"/"); {
	case err != nil || r.Point.LogSeconds == 0:
		return err
	case slices.Contains(dirs, "log"):
	case !expectsLog:
		return nil
	default:
		return fmt.Errorf("%s has no archived log of cluster %s: check that it is the primary's backup URL", b, primary)
	}
	written := series(primary + "/standby/checks/")
	number, err := checks.add(ctx, b, written, s.now())
	if err != nil {
		return err
	}
	s.tidyLater(b, written, number)
	_, err = getObject(ctx, b, written.name(number))
	return err
}

// checkConditionalWrites finds out, once for each location, whether the bucket can decide between two claims; see claim.
func (s *session) checkConditionalWrites() {
	var opened lazyBucket
	var checked cluster.BackupLocation
	for s.await(s.ctx, func() bool { return s.record.Phase == phaseStandby }) == nil && s.ctx.Err() == nil {
		f, open := s.follows()
		if f.Location != checked {
			b, _ := opened.open(open, f.Location) // the other users of the bucket report why it fails
			ignores, isKnown := s.ignoresConditions(b)
			s.update(func() { s.lacksConditionalWrites = ignores })
			if isKnown {
				checked = f.Location
			}
		}
		s.pause(s.ctx, bucketCheckInterval, func() bool { return false })
	}
}

// ignoresConditions tests a bucket, which may be nil. It writes nothing to one that the primary does not use.
func (s *session) ignoresConditions(b bucket.Bucket) (ignores, isKnown bool) {
	if b == nil {
		return false, false
	}
	ctx, cancel := retry.WithIdleTimeout(s.ctx, bucketTimeout)
	defer cancel()
	primary := s.view().record.Timeline.Primary
	dirs, err := b.ListDirs(ctx, primary+"/")
	if err != nil || len(dirs) == 0 {
		return false, false
	}
	ignores, err = bucket.IgnoresConditions(ctx, b, primary+"/standby/conditions")
	return ignores, err == nil
}
