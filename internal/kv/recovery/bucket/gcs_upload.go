package bucket

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"net/http"

	"cloud.google.com/go/storage"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (g *gcs) put(ctx context.Context, key string, body []byte) error {
	return g.insert(ctx, g.bucket.Object(key), body)
}

func (g *gcs) create(ctx context.Context, key string, body []byte) error {
	err := g.insert(ctx, g.bucket.Object(key).If(storage.Conditions{DoesNotExist: true}), body)
	if gcsStatus(err) == http.StatusPreconditionFailed {
		return ErrExists
	}
	return err
}

// insert uploads an object in one request. The checksum goes first, so that the service does not store a damaged object.
func (g *gcs) insert(ctx context.Context, object *storage.ObjectHandle, body []byte) error {
	sum := crc32.Checksum(body, castagnoli)
	stored, err := retry.Do(ctx, g.usual, func(ctx context.Context) (*storage.ObjectAttrs, error) {
		w := g.newWriter(ctx, object)
		w.ChunkSize = 0 // by default, each writer allocates 16 MiB
		w.CRC32C = sum
		w.SendCRC32C = true
		if _, err := w.Write(body); err != nil {
			return nil, err
		}
		err := w.Close()
		return w.Attrs(), err
	})
	if err != nil {
		return err
	}
	return confirmUpload(stored, sum)
}

// putParts makes a resumable upload, unless the object fits into one part. An abandoned upload is not billed, and expires after a week.
func (g *gcs) putParts(ctx context.Context, key string, body io.Reader) error {
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	w := g.newWriter(ctx, g.uploads.Object(key))
	w.ChunkSize = partSize
	sum := crc32.New(castagnoli)
	_, err := io.Copy(w, io.TeeReader(body, sum))
	if err == nil { // Close would store what has been read so far
		err = w.Close()
	}
	if err == nil {
		return confirmUpload(w.Attrs(), sum.Sum32())
	}
	if timeout, ok := errors.AsType[retry.TimeoutError](context.Cause(ctx)); ok {
		return timeout // the library says only that the context was canceled
	}
	return err
}

func (g *gcs) newWriter(ctx context.Context, object *storage.ObjectHandle) *storage.Writer {
	w := object.NewWriter(ctx)
	w.ContentType = "application/octet-stream"
	w.KMSKeyName = g.kmsKey
	return w
}

// confirmUpload checks that a reply describes a finished object. The service may omit the checksum of one that has a KMS key.
func confirmUpload(stored *storage.ObjectAttrs, sum uint32) error {
	if stored == nil || stored.Name == "" || (stored.CRC32C != 0 && stored.CRC32C != sum) {
		return errors.New("the store has not confirmed the upload with its checksum")
	}
	return nil
}
