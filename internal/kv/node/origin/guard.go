package origin

import (
	"context"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// checkLifetime is how long a node writes to a location after it has read the claim there. It is below takeOverWait, so a node that still
// writes sees the question of a copy before that can take over.
const checkLifetime = 2 * checkInterval

// Guard returns an opener whose buckets can always be read, but changed only while the node acts for its cluster. It returns nil for nil.
func (s *Service) Guard(open func(cluster.BackupLocation) (bucket.Bucket, error)) func(cluster.BackupLocation) (bucket.Bucket, error) {
	if open == nil {
		return nil
	}
	return func(l cluster.BackupLocation) (bucket.Bucket, error) {
		b, err := open(l)
		if err != nil {
			return nil, err
		}
		return &guardedBucket{b, s, l}, nil
	}
}

// Access is like Guard, for the access to the other cluster of a standby pair.
func (s *Service) Access() standby.Access {
	a := s.c.Access
	a.OpenBackups, a.OpenFollow, a.Hold = s.Guard(a.OpenBackups), s.Guard(a.OpenFollow), s.Hold
	return a
}

// permit returns nil if the node may write to a location.
func (s *Service) permit(ctx context.Context, b bucket.Bucket, l cluster.BackupLocation) error {
	hold := s.Hold()
	s.mu.Lock()
	checked, isChecked := s.checked[l]
	s.mu.Unlock()
	switch m := s.c.Router.Map(); {
	case hold != nil:
		return hold
	case m == nil, isChecked && s.now()-checked < checkLifetime.Nanoseconds():
		return nil
	default:
		return s.check(ctx, b, l, m.ClusterID)
	}
}

// check reads the claim in a location, and returns the node's hold as an error if it has one then. Otherwise it answers the questions.
func (s *Service) check(ctx context.Context, b bucket.Bucket, l cluster.BackupLocation, clusterID string) error {
	began := s.now()
	o, err := s.read(ctx, b, l, clusterID)
	if err != nil {
		return err
	}
	if hold := s.Hold(); hold != nil {
		return hold
	}
	s.mu.Lock()
	s.checked[l] = began
	s.mu.Unlock()
	_ = answer(ctx, b, clusterID, o) // the leader of partition 0 does the same, and reports failures
	return nil
}

type guardedBucket struct {
	bucket.Bucket
	service  *Service
	location cluster.BackupLocation
}

// Put implements bucket.Bucket.
func (g *guardedBucket) Put(ctx context.Context, name string, body io.Reader) error {
	if err := g.service.permit(ctx, g.Bucket, g.location); err != nil {
		return err
	}
	return g.Bucket.Put(ctx, name, body)
}

// Create implements bucket.Bucket.
func (g *guardedBucket) Create(ctx context.Context, name string, body []byte) error {
	if err := g.service.permit(ctx, g.Bucket, g.location); err != nil {
		return err
	}
	return g.Bucket.Create(ctx, name, body)
}

// IgnoresConditions serves bucket.IgnoresConditions.
func (g *guardedBucket) IgnoresConditions(ctx context.Context, name string) (bool, error) {
	if err := g.service.permit(ctx, g.Bucket, g.location); err != nil {
		return false, err
	}
	return bucket.IgnoresConditions(ctx, g.Bucket, name)
}

// Delete implements bucket.Bucket.
func (g *guardedBucket) Delete(ctx context.Context, name string) error {
	if err := g.service.permit(ctx, g.Bucket, g.location); err != nil {
		return err
	}
	return g.Bucket.Delete(ctx, name)
}
