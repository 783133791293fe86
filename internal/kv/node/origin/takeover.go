package origin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

const (
	// takeOverWait is how long a takeover looks for an original that is still running. One of release 0.5.0 shows every 30 seconds.
	takeOverWait = 2*checkInterval + pollInterval
	// takeOverTimeout ends a takeover that has not succeeded, so that it cannot take effect unexpectedly later any more.
	takeOverTimeout = 2 * takeOverWait
)

// attempt is one node's part in a takeover. Every node looks for the original, so that each can report the result, and any can become
// the leader. Times are monotonic.
type attempt struct {
	began    int64
	question string // its ID
	// signs has the backup.SignOfLife of each cluster that has been asked, and askedAt is when the last was.
	signs   map[subject]string
	buckets map[subject]bucket.Bucket
	askedAt int64
	// claim is set once the leader has begun to store it.
	claim claim
	// hadSuccessor is set if another copy has owned the cluster's own location since this one did.
	hadSuccessor bool
}

// subject is a cluster that must be silent in a location.
type subject struct{ url, clusterID string }

// takeOver is the round of a node that has been asked for a takeover.
func (s *Service) takeOver(ctx context.Context, clusterID string, at situation) {
	if s.attempt == nil {
		s.attempt = &attempt{
			began: s.now(), askedAt: s.now(), question: rand.Text(), signs: map[subject]string{}, buckets: map[subject]bucket.Bucket{},
		}
	}
	a, old := s.attempt, s.view().Claim
	if a.claim.Number == 0 {
		if err := s.prepareClaim(ctx, clusterID, at); err != nil {
			s.refuse(ctx, err)
			return
		}
	}
	failure := errors.New("no leader of partition 0 has stored a claim")
	if a.claim.Number > 0 {
		failure = s.store(ctx, clusterID, at, a.claim)
	}
	if failure == nil && a.hadSuccessor {
		failure = s.endHistory(ctx, clusterID, at)
	}
	switch {
	case failure == nil:
		s.c.Runtime.Logger.Warn("this cluster has taken over from its original", "claim", a.claim.Number)
		s.own(old, a.claim)
	case errors.Is(failure, bucket.ErrExists):
		s.refuse(ctx, errors.New("another copy has taken over at the same time"))
	case time.Duration(s.now()-a.began) >= takeOverTimeout:
		s.refuse(ctx, failure)
	}
}

// prepareClaim looks for the clusters that a takeover would replace, and sets attempt.claim if this node may go ahead.
func (s *Service) prepareClaim(ctx context.Context, clusterID string, at situation) error {
	a, locations := s.attempt, s.locations(at)
	for _, l := range locations {
		if err := s.requireSilence(ctx, l, clusterID, "the original"); err != nil {
			return err
		}
		if at.primary == "" {
			continue
		}
		if err := s.requireSilence(ctx, l, at.primary, describePrimary(at.primary)); err != nil {
			return err
		}
	}
	hasWaited := time.Duration(s.now()-a.askedAt) >= takeOverWait
	if at.address != "" {
		if err := s.askPrimary(ctx, clusterID, at, hasWaited); err != nil {
			return err
		}
	}
	hasNobodyToAsk := len(locations) == 0 && at.address == ""
	if !at.isLeader || !at.knowsRole || (!hasWaited && !hasNobodyToAsk) {
		return nil
	}
	own := s.view().Claim
	owners := []backup.Owner{own.record()}
	for _, l := range locations {
		err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) error {
			o, err := backup.LoadOwnership(ctx, b, clusterID, backup.Ownership{})
			owners = append(owners, o.Owner)
			if l.BackupLocation == at.own {
				a.hadSuccessor = !own.covers(o.Claim)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	a.claim = own.successor(owners...)
	return nil
}

// endHistory keeps this cluster's log from being applied to the backups of another copy. The nodes would not notice the difference if that
// copy's log ends before the entries that they still have.
func (s *Service) endHistory(ctx context.Context, clusterID string, at situation) error {
	return s.use(ctx, location{at.own, s.c.Access.OpenBackups}, func(ctx context.Context, b bucket.Bucket) error {
		return backup.RecordRollback(ctx, b, clusterID, cluster.Millis(s.c.Runtime.Time.WallMillis()))
	})
}

func describePrimary(id string) string {
	return fmt.Sprintf("this cluster is a promoted copy of a standby, and the primary %s, which it would stop,", id)
}

// requireSilence asks a cluster in a location whether it is running, and returns an error if it has shown that since the first call.
func (s *Service) requireSilence(ctx context.Context, l location, clusterID, description string) error {
	a, key := s.attempt, subject{l.URL, clusterID}
	before, isAsked := a.signs[key]
	var sign string
	var isAnswered bool
	err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) (err error) {
		if isAsked {
			isAnswered, err = backup.IsAnswered(ctx, b, clusterID, a.question)
		} else {
			a.buckets[key] = b
			err = backup.AskQuestion(ctx, b, clusterID, a.question)
		}
		if err == nil {
			sign, err = backup.SignOfLife(ctx, b, clusterID)
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s cannot be used: %w", l.URL, backup.ProblemOf(err))
	case !isAsked:
		a.signs[key], a.askedAt = sign, s.now()
	case isAnswered || sign != before:
		return fmt.Errorf("%s is running, and has written to %s", description, l.URL)
	}
	return nil
}

// askPrimary returns an error if the primary of a standby shows that a takeover would replace a running cluster. A primary that cannot be
// reached is silent, as in a failover. It remembers a report for a while, so what it says of its standby counts only after the wait.
func (s *Service) askPrimary(ctx context.Context, clusterID string, at situation, hasWaited bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	primary, live := standby.Identify(ctx, s.c.Access, at.address)
	switch {
	case at.primary != "" && primary == at.primary:
		return fmt.Errorf("%s is running at %s", describePrimary(primary), at.address)
	case hasWaited && live == clusterID:
		return fmt.Errorf("the original is running, and has reported to its primary at %s", at.address)
	}
	return nil
}

// refuse ends a takeover that has failed.
func (s *Service) refuse(ctx context.Context, why error) {
	s.endAttempt(ctx)
	s.update(func(st *standing) bool {
		if !st.declared.TakeOver { // the leader has succeeded meanwhile
			return false
		}
		st.declared.TakeOver, st.refusal = false, why.Error()
		return true
	})
}

// endAttempt forgets the takeover, if there is one, and removes its questions.
func (s *Service) endAttempt(ctx context.Context) {
	if s.attempt == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for key, b := range s.attempt.buckets {
		_ = backup.WithdrawQuestion(ctx, b, key.clusterID, s.attempt.question) // the location may be immutable
	}
	s.attempt = nil
}
