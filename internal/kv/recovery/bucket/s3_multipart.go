package bucket

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const (
	// abortTimeout bounds the cleanup after a failed upload.
	abortTimeout = 10 * time.Second
	// uploadHeader is metadata that identifies the upload that has written an object.
	uploadHeader = "X-Amz-Meta-Ringkv-Upload"
)

// putParts uploads an object of unknown length. The library's PutObject refuses to do that on Google Cloud Storage.
func (s *s3) putParts(ctx context.Context, key string, body io.Reader) (err error) {
	token, options := rand.Text(), s.options()
	options.UserMetadata = map[string]string{uploadHeader: token}
	upload, err := request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (string, error) {
		return c.NewMultipartUpload(ctx, s.bucket, key, options)
	})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			// If this fails, a lifecycle rule removes the parts.
			_, _ = request(ctx, s, s.policies.usual, func(ctx context.Context, c *minio.Core) (struct{}, error) {
				return struct{}{}, c.AbortMultipartUpload(ctx, s.bucket, key, upload)
			})
		}
	}()
	var parts []minio.CompletePart
	err = forEachPart(body, func(data []byte) error {
		options := minio.PutObjectPartOptions{Md5Base64: checksum(data)}
		part, err := request(ctx, s, s.policies.part, func(ctx context.Context, c *minio.Core) (minio.ObjectPart, error) {
			return c.PutObjectPart(ctx, s.bucket, key, upload, len(parts)+1, retry.Track(ctx, bytes.NewReader(data)), int64(len(data)), options)
		})
		parts = append(parts, minio.CompletePart{PartNumber: len(parts) + 1, ETag: part.ETag})
		return err
	})
	if err != nil {
		return err
	}
	return s.complete(ctx, key, upload, token, parts)
}

// complete turns the parts into the object. Some stores forget an upload once it is complete, so if the answer to that is lost, only the
// object shows that the upload has succeeded.
func (s *s3) complete(ctx context.Context, key, upload, token string, parts []minio.CompletePart) error {
	_, err := request(ctx, s, s.policies.complete, func(ctx context.Context, c *minio.Core) (minio.UploadInfo, error) {
		info, err := c.CompleteMultipartUpload(ctx, s.bucket, key, upload, parts, minio.PutObjectOptions{})
		if err != nil {
			if object, _ := c.StatObject(ctx, s.bucket, key, minio.StatObjectOptions{}); object.Metadata.Get(uploadHeader) == token {
				err = nil
			}
		}
		return info, err
	})
	return err
}
