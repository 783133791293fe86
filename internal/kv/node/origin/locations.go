package origin

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// location is a backup location in which the cluster has its claim: its own, and for a standby its primary's.
type location struct {
	cluster.BackupLocation
	open standby.Opener
}

func (s *Service) locations(at situation) (all []location) {
	if at.own.URL != "" && s.c.Access.OpenBackups != nil {
		all = append(all, location{at.own, s.c.Access.OpenBackups})
	}
	if at.follow.URL != "" && s.c.Access.OpenFollow != nil && (at.follow.URL != at.own.URL || at.follow.Endpoint != at.own.Endpoint) {
		all = append(all, location{at.follow, s.c.Access.OpenFollow})
	}
	return all
}

// use calls f with a location's bucket, which stays open until a call fails.
func (s *Service) use(ctx context.Context, l location, f func(context.Context, bucket.Bucket) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	b := s.buckets[l.BackupLocation]
	if b == nil {
		if b, err = l.open(l.BackupLocation); err != nil {
			return err
		}
	}
	s.buckets[l.BackupLocation] = b
	if err = f(ctx, b); err != nil {
		delete(s.buckets, l.BackupLocation)
	}
	return err
}

// read returns what a location says about the cluster's owner, and applies that to the node's state.
func (s *Service) read(ctx context.Context, b bucket.Bucket, l cluster.BackupLocation, clusterID string) (backup.Ownership, error) {
	s.mu.Lock()
	last := s.owners[l]
	s.mu.Unlock()
	o, err := backup.LoadOwnership(ctx, b, clusterID, last)
	if err != nil {
		return o, err
	}
	s.update(func(st *standing) bool {
		s.owners[l] = o
		return st.noteOwner(l.URL, o.Owner)
	})
	return o, nil
}

func answer(ctx context.Context, b bucket.Bucket, clusterID string, o backup.Ownership) (err error) {
	for _, id := range o.Unanswered {
		err = errors.Join(err, backup.AnswerQuestion(ctx, b, clusterID, id))
	}
	return err
}

// review reads the claims in the cluster's locations. If the node watches them for its cluster, it also writes what they lack. It reports
// whether all of that has succeeded. The backup and standby managers report locations that cannot be read.
func (s *Service) review(ctx context.Context, clusterID string, at situation, watches bool) bool {
	all := s.locations(at)
	found := map[cluster.BackupLocation]backup.Ownership{}
	for _, l := range all {
		_ = s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) error {
			o, err := s.read(ctx, b, l.BackupLocation, clusterID)
			if err == nil {
				found[l.BackupLocation] = o
			}
			return err
		})
		if _, ok := found[at.own]; ok {
			s.isChecking.Store(false)
		}
	}
	if at.own.URL == "" {
		s.isChecking.Store(false)
	}
	isRead := len(found) == len(all)
	if isRead {
		s.update(func(st *standing) bool { return st.forgetRival(found) })
	}
	switch st := s.view(); {
	case !watches:
		return isRead
	case st.holdsBack():
		return isRead && s.claimIfUnused(ctx, clusterID, at) == nil
	case st.Claim.Number == 0 && isRead && at.isLeader:
		s.own(st.Claim, firstClaim()) // the next round stores it, so the peers learn of it first
		return false
	case st.Claim.Number == 0:
		return false
	default:
		return s.maintain(ctx, clusterID, st.Claim, all, found) && isRead
	}
}

// maintain stores the cluster's claim in the locations that lack it, and answers their questions. It reports whether that has succeeded.
func (s *Service) maintain(
	ctx context.Context, clusterID string, c claim, all []location, found map[cluster.BackupLocation]backup.Ownership,
) bool {
	var problem *cluster.BackupProblem
	for _, l := range all {
		o, ok := found[l.BackupLocation]
		if !ok {
			continue
		}
		err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) error {
			if o.Number < c.Number {
				if err := backup.CreateOwner(ctx, b, clusterID, c.record()); err != nil {
					return err
				}
			}
			if !s.tidied[l.BackupLocation] {
				s.tidied[l.BackupLocation] = true
				_ = backup.RetireLegacyOwner(ctx, b, clusterID, c.record()) // the location may be immutable
			}
			return answer(ctx, b, clusterID, o)
		})
		if err != nil {
			problem = new(*backup.ProblemOf(err))
			problem.Message = "cannot record which cluster owns the backup location: " + problem.Message
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if problem != nil && s.problem == nil && ctx.Err() == nil {
		s.c.Runtime.Logger.Error("failed to write to the backup location; will retry", "error", problem.Message)
	}
	s.problem = problem
	return problem == nil
}

// claimIfUnused gives a cluster that holds back a claim of its own, if there is nothing that it could take from its original.
func (s *Service) claimIfUnused(ctx context.Context, clusterID string, at situation) error {
	st := s.view()
	hasPartner := s.c.Role().IsInvolved() || at.follow.URL != "" || at.address != ""
	if !at.isLeader || !at.knowsRole || hasPartner || st.isReplaced() || st.awaitsOperator() {
		return nil
	}
	// The location that came with the volumes is the original's even while it is empty, as after a backup disk was replaced. A node on a
	// new volume cannot tell which one that was.
	if at.own.URL != "" && (at.own.URL == s.c.ListedLocation || st.isNew) {
		return nil
	}
	next := st.Claim.successor()
	for _, l := range s.locations(at) { // at most its own
		var isUsed bool
		err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) (err error) {
			isUsed, err = backup.HasCluster(ctx, b, clusterID)
			return err
		})
		if err != nil || isUsed {
			return err
		}
	}
	if err := s.store(ctx, clusterID, at, next); err != nil {
		return err
	}
	s.own(st.Claim, next)
	return nil
}

// store writes a new claim to all locations.
func (s *Service) store(ctx context.Context, clusterID string, at situation, c claim) error {
	for _, l := range s.locations(at) {
		err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) error {
			return backup.CreateOwner(ctx, b, clusterID, c.record())
		})
		if err != nil {
			return fmt.Errorf("the claim cannot be stored: %w", err)
		}
	}
	clear(s.tidied)
	return nil
}

// own replaces the node's claim, unless it has adopted another meanwhile, and tells the peers.
func (s *Service) own(old, next claim) {
	s.update(func(st *standing) bool {
		isCurrent := st.Claim.compare(old) == 0 && !st.isDrill()
		if isCurrent {
			st.own(next)
		}
		return isCurrent
	})
	s.isChecking.Store(false)
	s.save()
	s.sendClaim(s.c.Peers.Peers()...)
}
