package bucket

import (
	"context"
	"errors"
	"io"

	"github.com/minio/minio-go/v7"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

func (s *s3) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	object := s3Object{s, name}
	body, err := retry.Open(ctx, s.policies.usual, object)
	if err != nil {
		return nil, s.wrapError(name, err)
	}
	return s3Reader{body, object}, nil
}

// s3Object is a retry.Source whose version is the ETag.
type s3Object struct {
	s    *s3
	name string
}

func (o s3Object) Open(ctx context.Context, offset int64, etag string) (io.ReadCloser, string, error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		if err := errors.Join(options.SetRange(offset, 0), options.SetMatchETag(etag)); err != nil {
			return nil, "", err
		}
	}
	body, err := inRegion(ctx, o.s, func(ctx context.Context, c *minio.Core) (io.ReadCloser, error) {
		body, info, _, err := c.GetObject(ctx, o.s.bucket, o.s.prefix+o.name, options)
		etag = info.ETag
		return body, err
	})
	return body, etag, err
}

// s3Reader maps the errors of a download to the package's errors.
type s3Reader struct {
	io.ReadCloser
	object s3Object
}

func (r s3Reader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err != io.EOF { //nolint:errorlint // the end is never wrapped
		err = r.object.s.wrapError(r.object.name, err)
	}
	return n, err
}
