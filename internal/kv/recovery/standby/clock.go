package standby

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
)

// Timeouts use the monotonic readings of time.Now. A time of day that is stored, sent or shown is the node's, which ignores a wrong system
// clock. Even that can be wrong in a cluster with one node, so following and the lease of maxLoss do not rely on it.

// now returns the node's time.
func (s *session) now() cluster.Millis { return cluster.MillisOf(s.opts.Now()) }

// dateOf returns the node's time at an earlier reading of time.Now. Rounding keeps the result the same from call to call.
func (s *session) dateOf(t time.Time) cluster.Millis {
	skew := s.opts.Now().Round(0).Sub(t) - time.Since(t)
	return cluster.MillisOf(t.Add(skew.Round(time.Second)))
}

// instantOf is the inverse of dateOf. For a time in the future, it returns the present.
func (s *session) instantOf(t cluster.Millis) time.Time {
	return time.Now().Add(-max(s.opts.Now().Sub(timeOf(t)), 0))
}

// isRecent reports whether a report shows that its sender is alive. One that is dated in the future would otherwise do so until then.
func (r *Report) isRecent(now time.Time) bool { return now.Sub(timeOf(r.Sent)).Abs() < replaceAfter }

// rewindTime takes the time of a standby's partitions back to the present, if its own clock has left that in the future. Keys would
// otherwise look expired, and a promotion would delete them. If the time comes from the primary, it stays until the primary resets it.
func (s *session) rewindTime(ctx context.Context) error {
	r, present := s.view().record, s.now()+cluster.Millis(cluster.MaxLogAhead.Milliseconds())
	if s.host.LogTime() <= present || max(r.Point.Time, r.Point.Partitions[0].Newest) > present || r.isBetweenPoints() {
		return nil
	}
	// Partition 0 goes last, so that the next session repeats an interrupted attempt.
	partitions := r.Point.slotMap().InOrder()
	if err := s.stepEach(ctx, standbysteps.Rewind, partitions[1:]); err != nil {
		return err
	}
	return s.stepEach(ctx, standbysteps.Rewind, partitions[:1])
}
