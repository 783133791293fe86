package origin

import (
	"context"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// checkLifetime is how long a node writes to a location after it has read the owner record. Together with renewInterval, it is below
// silenceTimeout, so a cluster that is cut off from the location stops before a copy can take over.
const checkLifetime = renewInterval * 3 / 2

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

// Delete implements bucket.Bucket.
func (g *guardedBucket) Delete(ctx context.Context, name string) error {
	if err := g.service.permit(ctx, g.Bucket, g.location); err != nil {
		return err
	}
	return g.Bucket.Delete(ctx, name)
}
