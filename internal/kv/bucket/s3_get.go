package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
)

func (s *s3) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	body, info, _, err := s.client(ctx).GetObject(ctx, s.bucket, s.prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, s.wrapError(name, err)
	}
	return &download{s: s, ctx: ctx, name: name, etag: info.ETag, size: info.Size, body: body}, nil
}

// download reads an object, and resumes with a range request if the connection breaks.
type download struct {
	s        *s3
	ctx      context.Context // the context passed to Get
	name     string
	etag     string
	size     int64
	offset   int64
	body     io.ReadCloser
	failures int // consecutive failures without progress
}

func (d *download) Read(p []byte) (int, error) {
	for {
		n, err := d.body.Read(p)
		d.offset += int64(n)
		switch {
		case n > 0:
			d.failures = 0
			return n, nil // any error recurs on the next Read
		case err == nil || err == io.EOF && d.offset >= d.size:
			return 0, err
		}
		if err := d.resume(err); err != nil {
			return 0, err
		}
	}
}

// resume requests the rest of the object after an error.
func (d *download) resume(cause error) error {
	d.failures++
	if d.failures >= maxAttempts || d.ctx.Err() != nil {
		return d.s.wrapError(d.name, errors.Join(d.ctx.Err(), cause))
	}
	select {
	case <-time.After(time.Duration(d.failures) * 100 * time.Millisecond):
	case <-d.ctx.Done():
	}
	options := minio.GetObjectOptions{}
	if err := errors.Join(options.SetRange(d.offset, d.size-1), options.SetMatchETag(d.etag)); err != nil {
		return fmt.Errorf("%s: %s: %w", d.s, d.name, err)
	}
	body, _, _, err := d.s.client(d.ctx).GetObject(d.ctx, d.s.bucket, d.s.prefix+d.name, options)
	if err != nil {
		return d.s.wrapError(d.name, err)
	}
	_ = d.body.Close()
	d.body = body
	return nil
}

func (d *download) Close() error { return d.body.Close() }
