package bucket

import (
	"context"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

// regionalClient is the client for the region of a bucket. AWS_REGION is only a first guess: it names the region of the pod, and
// after a disaster the bucket is likely to be in another one.
type regionalClient struct {
	current atomic.Pointer[minio.Core]
	guessed atomic.Bool // the store has not confirmed the region yet
	connect func(region string) (*minio.Core, error)
}

// client returns the client. If its region is a guess, it first asks the store.
func (s *s3) client(ctx context.Context) *minio.Core {
	c := &s.regional
	if !c.guessed.Load() {
		return c.current.Load()
	}
	var err error
	for o := range c.current.Load().ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix, MaxKeys: 1}) {
		err = o.Err
		break
	}
	response := minio.ToErrorResponse(err)
	if isWrongRegion(response) && response.Region != "" {
		if moved, err := c.connect(response.Region); err == nil {
			c.current.Store(moved)
		}
	}
	if err == nil && ctx.Err() == nil || isWrongRegion(response) {
		c.guessed.Store(false)
	}
	return c.current.Load()
}

// inRegion makes a call in the bucket's region. If the library may not ask for that, it learns it from the first error. It learns
// in the same way that the bucket's name must be in the host name.
func inRegion[T any](ctx context.Context, s *s3, call s3Call[T]) (T, error) {
	result, err := call(ctx, s.client(ctx))
	if refusesPathStyle(minio.ToErrorResponse(err)) {
		s.needsVirtualHost.Store(true)
		result, err = call(ctx, s.client(ctx))
	}
	if r := minio.ToErrorResponse(err); r.Region != "" && (isWrongRegion(r) || r.Code == "AccessDenied") {
		return call(ctx, s.client(ctx))
	}
	return result, err
}
