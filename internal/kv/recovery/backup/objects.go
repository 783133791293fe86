package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// ReadObject returns the content of a small object.
func ReadObject(ctx context.Context, b bucket.Bucket, name string) ([]byte, error) {
	r, err := b.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	content, err := io.ReadAll(io.LimitReader(r, maxManifestSize))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return content, nil
}

// readRecord decodes a small JSON object. It returns the zero value if the object is corrupt.
func readRecord[T any](ctx context.Context, b bucket.Bucket, name string) (record T, _ error) {
	content, err := ReadObject(ctx, b, name)
	if err == nil && json.Unmarshal(content, &record) != nil {
		return *new(T), nil
	}
	return record, err
}

// PutJSON writes a value to a small object, as JSON.
func PutJSON(ctx context.Context, b bucket.Bucket, name string, value any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return b.Put(ctx, name, bytes.NewReader(content))
}

// ListNames returns the names of the objects under a prefix. After an error, it returns those that it has listed so far.
func ListNames(ctx context.Context, b bucket.Bucket, prefix string) (names []string, err error) {
	err = b.List(ctx, prefix, func(o bucket.Object) error {
		names = append(names, o.Name)
		return nil
	})
	return names, err
}

// DeleteAll deletes objects concurrently.
func DeleteAll(ctx context.Context, b bucket.Bucket, names []string) error {
	return InParallel(ctx, MaxConcurrentDownloads, names, func(ctx context.Context, _ int, name string) error { return b.Delete(ctx, name) })
}

// InParallel calls do for each item, at most limit at a time. It returns the first error, which cancels the context of the other calls.
func InParallel[T any](ctx context.Context, limit int, items []T, do func(ctx context.Context, i int, item T) error) error {
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(limit)
	for i, item := range items {
		work.Go(func() error { return do(ctx, i, item) })
	}
	return work.Wait()
}

// concurrently is InParallel for listings and small reads. It makes no further call after the first error.
func concurrently[T any](ctx context.Context, items []T, do func(ctx context.Context, i int, item T) error) error {
	return InParallel(ctx, maxConcurrentReads, items, func(ctx context.Context, i int, item T) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return do(ctx, i, item)
	})
}

// WithProgress returns a reader that reports the size of each read to onRead, and fails if that does.
func WithProgress(r io.Reader, onRead func(bytes int) error) io.Reader {
	return &progressReader{r: r, onRead: onRead}
}

type progressReader struct {
	r      io.Reader
	onRead func(bytes int) error
}

// Read implements io.Reader.
func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	if err == nil {
		err = r.onRead(n)
	}
	return n, err
}

// TimeOf converts a time that is stored in a location.
func TimeOf(m cluster.Millis) time.Time { return time.UnixMilli(int64(m)) }

// FormatTime formats a time as the restore options accept it.
func FormatTime(t cluster.Millis) string {
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02T15:04:05.999Z")
}
