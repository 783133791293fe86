package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// objectStore is the bucket that two clusters share.
type objectStore map[string]storedObject

// rollbacks returns the names of the records of rollbacks.
func (s objectStore) rollbacks() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return !strings.Contains(name, "/rollbacks/") })
}

type storedObject struct {
	content  []byte
	modified time.Time
}

// bucketFaults says until when a cluster's requests to the bucket are affected.
type bucketFaults struct {
	unreachableUntil, slowUntil int64
	// Until failingUntil, half of the requests fail, before or after they take effect.
	failingUntil int64
	// latency is added to every request, and those that start with one of the denied verbs fail.
	latency time.Duration
	denied  []string
}

var errBucket = errors.New("the bucket is unavailable")

// bucketClient is a process's access to the objectStore.
type bucketClient struct{ p *process }

func (p *process) openBucket(cluster.BackupLocation) (bucket.Bucket, error) {
	return bucketClient{p}, nil
}

// callBucket performs one request.
func callBucket[T any](ctx context.Context, p *process, name string, do func(objectStore) (T, error)) (none T, _ error) {
	s := p.w.site
	s.bucketRequests = append(s.bucketRequests, name)
	if slices.Contains(s.bucket.denied, strings.Fields(name)[0]) {
		do = func(objectStore) (T, error) { return none, bucket.ErrAccessDenied }
	}
	if (!s.bridge.isYielding() && !isTask()) || isObjectWriter() { // the simulation may be waiting for this goroutine, so no time can pass
		if s.bucket.unreachableUntil > s.now {
			return none, errBucket
		}
		return do(s.pair.objects)
	}
	return block(ctx, p, name, func(reply func(T, error)) {
		random, longest := s.random("bucket"), 30*time.Millisecond
		if s.bucket.slowUntil > s.now {
			longest = 2 * time.Second
		}
		s.after(s.bucket.latency+between(random, time.Millisecond, longest), nil, func() {
			if s.bucket.unreachableUntil > s.now {
				s.after(between(random, 0, 4*time.Second), nil, func() { reply(none, errBucket) })
				return
			}
			value, err := none, errBucket
			fails := s.bucket.failingUntil > s.now && random.IntN(2) == 0
			if !fails {
				value, err = do(s.pair.objects)
			} else if random.IntN(2) == 0 {
				_, _ = do(s.pair.objects) // the response is lost
			}
			s.after(between(random, time.Millisecond, longest), nil, func() { reply(value, err) })
		})
	})
}

// isObjectWriter reports whether the caller produces the body of a Put. It can start while the task that reads it sleeps.
func isObjectWriter() bool {
	return bytes.Contains(debug.Stack(), []byte("\ncreated by github.com/ringkv/ringkv/internal/kv/recovery/backup.putObject"))
}

// Put implements bucket.Bucket.
func (c bucketClient) Put(ctx context.Context, name string, body io.Reader) error {
	content, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return errorOf(callBucket(ctx, c.p, "put "+name, func(objects objectStore) (any, error) {
		objects[name] = storedObject{content, c.p.w.trueTime()}
		return nil, nil
	}))
}

// Create implements bucket.Bucket. Like the client of an object store, it first looks for the object.
func (c bucketClient) Create(ctx context.Context, name string, body []byte) error {
	if _, err := c.Get(ctx, name); err != nil && !errors.Is(err, bucket.ErrNotFound) {
		return err
	}
	return errorOf(callBucket(ctx, c.p, "create "+name, func(objects objectStore) (any, error) {
		if o, exists := objects[name]; exists && !bytes.Equal(o.content, body) {
			return nil, fmt.Errorf("%s: %w", name, bucket.ErrExists)
		}
		objects[name] = storedObject{body, c.p.w.trueTime()}
		return nil, nil
	}))
}

// Get implements bucket.Bucket.
func (c bucketClient) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return callBucket(ctx, c.p, "get "+name, func(objects objectStore) (io.ReadCloser, error) {
		o, exists := objects[name]
		if !exists {
			return nil, fmt.Errorf("%s: %w", name, bucket.ErrNotFound)
		}
		return io.NopCloser(bytes.NewReader(o.content)), nil
	})
}

// List implements bucket.Bucket.
func (c bucketClient) List(ctx context.Context, prefix string, each func(bucket.Object) error) error {
	found, err := callBucket(ctx, c.p, "list "+prefix, func(objects objectStore) (found []bucket.Object, _ error) {
		for _, name := range slices.Sorted(maps.Keys(objects)) {
			if o := objects[name]; strings.HasPrefix(name, prefix) {
				found = append(found, bucket.Object{Name: name, Size: int64(len(o.content)), Modified: o.modified})
			}
		}
		return found, nil
	})
	for i := 0; i < len(found) && err == nil; i++ {
		err = each(found[i])
	}
	return err
}

// ListDirs implements bucket.Bucket.
func (c bucketClient) ListDirs(ctx context.Context, prefix string) (dirs []string, err error) {
	err = c.List(ctx, prefix, func(o bucket.Object) error {
		if dir, _, isNested := strings.Cut(o.Name[len(prefix):], "/"); isNested {
			dirs = append(dirs, dir)
		}
		return nil
	})
	return slices.Compact(dirs), err
}

// Delete implements bucket.Bucket.
func (c bucketClient) Delete(ctx context.Context, name string) error {
	return errorOf(callBucket(ctx, c.p, "delete "+name, func(objects objectStore) (any, error) {
		delete(objects, name)
		return nil, nil
	}))
}

// String implements bucket.Bucket.
func (bucketClient) String() string { return "the bucket" }
