package standby

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// A timeline must have at most one successor, however many standbys follow it.
//
//   - The primary accepts one standby, and names it in every point. It ignores the others, and one that knows of a rival refuses to
//     be promoted. That holds without any communication during a failover.
//   - A standby that is deleted has to be replaceable, but looks like one that is cut off. So the primary accepts another once the
//     first is silent, except with maxLoss, where the first may be relying on the end of its lease.
//   - A replaced standby may not know that. So every promotion also claims the timeline in the bucket, where only one claim succeeds.

// replaceAfter is how long a standby has to be silent before another can take its place.
const replaceAfter = silenceTimeout + bucketReportInterval

// hasLiveStandby reports whether the accepted standby has reported recently, or has not had the time to.
func (s *session) hasLiveStandby(v *shared) bool {
	return v.record.Standby != "" && time.Since(cmp.Or(v.standbyHeard, s.started)) <= replaceAfter
}

// accepts reports whether the primary takes the cluster with the given ID as its standby.
func (s *session) accepts(v *shared, id string) bool {
	return v.record.Standby == "" || v.record.Standby == id || !s.hasLiveStandby(v) && s.maxLoss() == 0
}

// heeds reports whether a report counts. isNew is false if it has been read before.
func (s *session) heeds(v *shared, r *Report, isNew bool) bool {
	switch {
	case r.From == "":
		return !s.hasLiveStandby(v)
	case r.Timeline != v.record.Timeline.Number:
		return false
	}
	return r.Role != cluster.Standby || v.record.Standby == "" || v.record.Standby == r.From || isNew && s.accepts(v, r.From)
}

// vacancy is the reply to callVacancy.
type vacancy struct {
	Cluster string `json:"cluster"` // the ID of the cluster that replies
	// Standby is the ID of the primary's standby, unless that is silent.
	Standby string `json:"standby,omitempty"`
}

func (s *session) serveVacancy(context.Context, *struct{}) (reply vacancy, _ error) {
	reply.Cluster = s.clusterID
	if v := s.view(); s.hasLiveStandby(&v) {
		reply.Standby = v.record.Standby
	}
	return reply, nil
}

func errOccupied(standby string) error {
	return notYet("the primary already has the standby %s, and can have only one: delete that cluster, and this one is created %s later",
		standby, replaceAfter)
}

// rival returns the ID of the standby that the primary has accepted instead of this one, or "".
func (r *record) rival(self string) string {
	if r.Rival == "" && r.Point.Standby != self {
		return r.Point.Standby
	}
	return r.Rival
}

func problemOfRival(rival string) *problem {
	return problemf(cluster.StandbyNotAccepted, "the primary has accepted cluster %s as its standby, so this one cannot be promoted: delete "+
		"one of them. The primary accepts this one once the other has not reported for %s, but only while maxLoss is not set",
		rival, replaceAfter)
}

// withOptionalBucket limits how long a promotion waits for a bucket that it can do without.
func withOptionalBucket(ctx context.Context, isUrgent bool) (context.Context, context.CancelFunc) {
	if isUrgent {
		return context.WithTimeout(ctx, urgentTimeout)
	}
	return retry.WithIdleTimeout(ctx, probeTimeout)
}

// refuseFailover withdraws the request for a failover.
func (s *session) refuseFailover(why *problem) error {
	s.update(func() { s.failover, s.problem, s.refusal, s.refused = false, nil, why, time.Now() })
	return errInterrupted
}

// checkSuccession returns why the standby must not begin the next timeline, or nil. claimErr is set if the bucket has not
// taken its claim.
func (s *session) checkSuccession(ctx context.Context, isUrgent bool) (refusal *problem, claimErr error) {
	r := s.view().record
	if rival := r.rival(s.clusterID); rival != "" {
		return problemOfRival(rival), nil
	}
	var cancel context.CancelFunc
	accepted := r.Point.Standby == s.clusterID
	if accepted {
		ctx, cancel = withOptionalBucket(ctx, isUrgent)
	} else {
		ctx, cancel = retry.WithIdleTimeout(ctx, bucketTimeout)
	}
	defer cancel()
	f, open := s.follows()
	winner, name := "", claimObject(r.Timeline.Primary, r.Timeline.Number+1)
	if b, _ := new(lazyBucket).open(open, f.Location); b != nil {
		winner, claimErr = s.claim(ctx, b, name)
	}
	switch {
	case winner != "" && winner != s.clusterID:
		refusal = problemf(cluster.StandbyNotAccepted, "cluster %s has already taken over from the primary: make this cluster a standby of "+
			"that one. Only if that cluster no longer exists, delete %s from the primary's backup location and try again", winner, name)
	case winner == "" && !accepted:
		refusal = problemf(cluster.StandbyNotAccepted, "the primary has not accepted this standby yet, and may have another: restore access "+
			"to the primary or its backup location, or copy the data into a new cluster with 'kvctl dump --stale'")
	}
	return refusal, claimErr
}

// claim is the content of a claimObject.
type claim struct {
	Primary string `json:"primary"`
}

func claimObject(previous string, timeline uint64) string {
	return fmt.Sprintf("%s/standby/successor-%d.json", previous, timeline)
}

// claim creates a claimObject, and returns the ID of the cluster that was first.
func (s *session) claim(ctx context.Context, b bucket.Bucket, name string) (winner string, _ error) {
	content, err := json.Marshal(claim{s.clusterID})
	if err == nil {
		err = b.Create(ctx, name, content)
	}
	if err == nil {
		return s.clusterID, nil
	}
	if !errors.Is(err, bucket.ErrExists) {
		return "", err
	}
	first, readErr := getMessage[claim](ctx, b, name)
	if first == nil {
		return "", cmp.Or(readErr, err)
	}
	return first.Primary, nil
}

// confirmClaim repeats the claim of a promotion, which may have gone ahead without the bucket, and reports whether it holds. If another
// standby was first, this cluster gives way to it.
func (s *session) confirmClaim(ctx context.Context, b bucket.Bucket, t *Timeline) (holds bool, _ error) {
	if t.isReopened() {
		return true, nil
	}
	winner, err := s.claim(ctx, b, claimObject(t.Previous, t.Number))
	if winner != "" && winner != s.clusterID {
		first := *t
		first.Primary, first.Failover, first.claimedFirst = winner, true, true
		s.noteSuccessor(&first)
	}
	return winner == s.clusterID, err
}

// claimGrace is how long a claim alone counts as a takeover. The new primary announces its timeline well before then, and a standby
// that failed after its claim must not stop the primary's backups for good.
const claimGrace = time.Minute

// CheckNotReplaced returns an error if a primary's backup location shows that a standby has ended its timeline, or is about to. The
// primary itself looks for that only from time to time.
func CheckNotReplaced(ctx context.Context, b bucket.Bucket, clusterID string, timeline uint64) error {
	claimed, name := false, claimObject(clusterID, timeline+1)
	err := b.List(ctx, name, func(o bucket.Object) error {
		claimed = claimed || o.Name == name && time.Since(o.Modified) < claimGrace
		return nil
	})
	if err != nil {
		return err
	}
	next, err := Successor(ctx, b, clusterID, timeline)
	if err != nil || next == nil && !claimed {
		return err
	}
	return &cluster.BackupProblem{
		Reason: cluster.BackupFailed, Message: "a standby has taken over from this cluster, and only the primary takes backups",
	}
}
