package origin

import (
	"context"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// location is a backup location in which the cluster has an owner record: its own, and for a standby its primary's.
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
	ctx, cancel := withTimeout(ctx)
	defer cancel()
	b := s.buckets[l.BackupLocation]
	if b == nil {
		if b, err = l.open(l.BackupLocation); err != nil {
			return err
		}
	}
	if s.buckets[l.BackupLocation], err = b, f(ctx, b); err != nil {
		delete(s.buckets, l.BackupLocation)
	}
	return err
}

// renew writes the owner records, and reports whether that has succeeded. The backup and standby managers report failing locations.
func (s *Service) renew(ctx context.Context, clusterID string, at situation) bool {
	var failure error
	var readable []location
	for _, l := range s.locations(at) {
		err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) error { return s.check(ctx, b, l.BackupLocation, clusterID) })
		if failure = errors.Join(failure, err); err == nil {
			readable = append(readable, l)
		}
	}
	st := s.view()
	switch {
	case st.holdsBack():
		return false
	case st.Claim.Number == 0 && failure == nil:
		s.makeClaim(st.Claim, firstClaim())
		return false
	case st.Claim.Number == 0:
		return false
	case st.hasMoved && at.isLeader && failure == nil:
		s.makeClaim(st.Claim, st.Claim.successor(append(slices.Clone(st.Claim.Replaces), st.Claim.ID)))
		return false
	}
	owner := backup.Owner{
		Claim: st.Claim.ID, Replaces: st.Claim.Replaces, Site: st.Site,
		Node: s.c.Place.Address, Renewed: cluster.Millis(s.c.Runtime.Clock.WallMillis()),
	}
	for _, l := range readable {
		err := s.use(ctx, l, func(ctx context.Context, b bucket.Bucket) error { return backup.PutOwner(ctx, b, clusterID, owner) })
		failure = errors.Join(failure, err)
	}
	return failure == nil
}

// makeClaim replaces the node's claim, unless it has adopted another meanwhile. The next round stores the new one and only then writes
// it to the locations, so the peers learn of it first.
func (s *Service) makeClaim(old, next claim) {
	s.update(func(st *standing) bool {
		isCurrent := st.Claim.compare(old) == 0 && !st.isDrill()
		if isCurrent {
			st.own(next)
		}
		return isCurrent
	})
	s.sendClaim(s.c.Peers.Peers()...)
}

// check reads a location's owner record, and makes the node hold back unless its claim covers that. It returns the hold as an error.
func (s *Service) check(ctx context.Context, b bucket.Bucket, l cluster.BackupLocation, clusterID string) error {
	began := s.now()
	owner, err := backup.LoadOwner(ctx, b, clusterID)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.state.Claim.covers(owner.Claim) {
		s.state.rival, s.isChanged = l.URL, true
		s.state.noteOwner(l.URL, owner)
	}
	if hold := s.state.hold(); hold != nil {
		return hold
	}
	s.checked[l] = began
	return nil
}
