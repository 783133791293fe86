package bucket

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// partSize is the size of the parts of a large object, one of which is in memory at a time.
	partSize = 16 << 20
	maxParts = 10_000
	// abortTimeout bounds the cleanup after a failed upload.
	abortTimeout = 10 * time.Second
)

// putMultipart uploads an object of unknown length. The library's PutObject refuses to do that on Google Cloud Storage.
func (s *s3) putMultipart(ctx context.Context, name string, body io.Reader) (err error) {
	client, key := s.client(ctx), s.prefix+name
	upload, err := client.NewMultipartUpload(ctx, s.bucket, key, minio.PutObjectOptions{ServerSideEncryption: s.encryption})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_ = client.AbortMultipartUpload(ctx, s.bucket, key, upload) // otherwise a lifecycle rule removes the parts
		}
	}()
	var parts []minio.CompletePart
	for buffer := make([]byte, partSize); ; {
		n, err := io.ReadFull(body, buffer)
		if err == io.EOF { //nolint:errorlint // a wrapped EOF is the source's failure
			break
		}
		if err != nil && err != io.ErrUnexpectedEOF { //nolint:errorlint // likewise
			return err
		}
		if len(parts) == maxParts {
			return fmt.Errorf("%s is larger than %d GiB", name, maxParts*partSize>>30)
		}
		sum := md5.Sum(buffer[:n])
		part, err := client.PutObjectPart(ctx, s.bucket, key, upload, len(parts)+1, bytes.NewReader(buffer[:n]), int64(n),
			minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(sum[:])})
		if err != nil {
			return err
		}
		parts = append(parts, minio.CompletePart{PartNumber: len(parts) + 1, ETag: part.ETag})
	}
	_, err = client.CompleteMultipartUpload(ctx, s.bucket, key, upload, parts, minio.PutObjectOptions{})
	return err
}
