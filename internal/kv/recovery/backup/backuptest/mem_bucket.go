package backuptest

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// MemBucket is a bucket that is cheap to copy and to damage.
type MemBucket struct {
	mu      sync.Mutex
	Objects map[string][]byte
}

// NewMemBucket returns an empty bucket.
func NewMemBucket() *MemBucket { return &MemBucket{Objects: map[string][]byte{}} }

func (b *MemBucket) String() string { return "memory" }

// Clone returns an independent copy.
func (b *MemBucket) Clone() *MemBucket {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &MemBucket{Objects: maps.Clone(b.Objects)}
}

// Put implements bucket.Bucket.
func (b *MemBucket) Put(ctx context.Context, name string, body io.Reader) error {
	content, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return b.Create(ctx, name, content)
}

// Create implements bucket.Bucket.
func (b *MemBucket) Create(_ context.Context, name string, body []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.Objects[name] = body
	return nil
}

// Delete implements bucket.Bucket.
func (b *MemBucket) Delete(_ context.Context, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.Objects, name)
	return nil
}

// Get implements bucket.Bucket.
func (b *MemBucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	content, ok := b.Clone().Objects[name]
	if !ok {
		return nil, bucket.ErrNotFound
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

// List implements bucket.Bucket.
func (b *MemBucket) List(_ context.Context, prefix string, each func(bucket.Object) error) error {
	objects := b.Clone().Objects
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if strings.HasPrefix(name, prefix) {
			if err := each(bucket.Object{Name: name, Size: int64(len(objects[name])), Modified: Day}); err != nil {
				return err
			}
		}
	}
	return nil
}

// ListDirs implements bucket.Bucket.
func (b *MemBucket) ListDirs(ctx context.Context, prefix string) (dirs []string, err error) {
	err = b.List(ctx, prefix, func(o bucket.Object) error {
		if dir, _, isNested := strings.Cut(o.Name[len(prefix):], "/"); isNested {
			dirs = append(dirs, dir)
		}
		return nil
	})
	return slices.Compact(dirs), err
}
