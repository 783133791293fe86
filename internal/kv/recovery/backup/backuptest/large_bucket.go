package backuptest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// RequestLatency is the duration of each request to a LargeBucket.
const RequestLatency = 50 * time.Millisecond

const pageSize = 1000

const oldPartitions = 3 // partitions with a node each; a fourth shares a node

// LargeBucket is a slow bucket with weeks of backups and log, which it generates on demand. Three nodes each archive a
// 2 MiB object at every interval. Use it inside synctest, where latency takes no real time.
type LargeBucket struct {
	Start, Ended time.Time
	Interval     time.Duration
	Lost         func(written time.Time, node int) bool // nil if no object is lost
	LogFails     atomic.Bool
	Requests     atomic.Int64

	mu     sync.Mutex
	stored map[string][]byte // all objects except the log
}

// NewLargeBucket returns a bucket whose history ends now.
func NewLargeBucket(t *testing.T, days int, logEvery, backupEvery time.Duration) *LargeBucket {
	b := &LargeBucket{Ended: time.Now().UTC(), Interval: logEvery, stored: map[string][]byte{}}
	b.Start = b.Ended.AddDate(0, 0, -days)
	for taken := b.Start; taken.Before(b.Ended); taken = taken.Add(backupEvery) {
		m := &backup.Manifest{Format: 1, Name: taken.Format(backup.NameLayout), ClusterID: ClusterA, Attempt: "a", Taken: At(taken)}
		for p := range oldPartitions + 1 {
			m.Partitions = append(m.Partitions, backup.Partition{Index: b.index(taken), Keys: 1})
			b.stored[backup.SnapshotObjectName(ClusterA, m.Name, "a", p)] = nil
		}
		content, err := json.Marshal(m)
		require.NoError(t, err)
		b.stored[backup.Dir(ClusterA, m.Name)+backup.ManifestFile] = content
	}
	return b
}

// index returns the index of the last log entry at t.
func (b *LargeBucket) index(t time.Time) uint64 { return 10 + uint64(t.Sub(b.Start)/b.Interval) }

func (b *LargeBucket) request(ctx context.Context, name string, results int) error {
	for range max(1, (results+pageSize-1)/pageSize) {
		b.Requests.Add(1)
		time.Sleep(RequestLatency)
	}
	if b.LogFails.Load() && strings.HasPrefix(name, backup.LogDir(ClusterA)) {
		return errors.New("the store is too slow")
	}
	return ctx.Err()
}

// Put implements bucket.Bucket.
func (b *LargeBucket) Put(ctx context.Context, name string, body io.Reader) error {
	content, err := io.ReadAll(body)
	b.mu.Lock()
	b.stored[name] = content
	b.mu.Unlock()
	return errors.Join(err, b.request(ctx, name, 0))
}

// Create implements bucket.Bucket.
func (b *LargeBucket) Create(ctx context.Context, name string, body []byte) error {
	return b.Put(ctx, name, bytes.NewReader(body))
}

// Delete implements bucket.Bucket.
func (b *LargeBucket) Delete(ctx context.Context, name string) error {
	b.mu.Lock()
	delete(b.stored, name)
	b.mu.Unlock()
	return b.request(ctx, name, 0)
}

func (b *LargeBucket) String() string { return "old" }

// Get implements bucket.Bucket.
func (b *LargeBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := b.request(ctx, name, 0); err != nil {
		return nil, err
	}
	rest, isLog := strings.CutPrefix(name, backup.LogDir(ClusterA))
	if isLog {
		return b.logObject(ctx, rest)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	content, ok := b.stored[name]
	if !ok {
		return nil, bucket.ErrNotFound
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

func (b *LargeBucket) logObject(ctx context.Context, name string) (io.ReadCloser, error) {
	written, err := time.Parse(backup.TimestampLayout, name[:len(backup.TimestampLayout)])
	if err != nil {
		return nil, err
	}
	var index backup.LogIndex
	for p := int(name[len(backup.TimestampLayout)+1] - '0'); p <= oldPartitions; p += oldPartitions {
		part := backup.LogPart{Partition: uint32(p), First: b.index(written), Last: b.index(written), Through: At(written)}
		index.Parts = append(index.Parts, part)
	}
	out := &capture{}
	err = backup.PutLog(ctx, out, name, index, strings.NewReader(""))
	return io.NopCloser(out.body), err
}

// capture is a bucket that records the content passed to Put.
type capture struct {
	bucket.Bucket
	body io.Reader
}

func (c *capture) Put(_ context.Context, _ string, body io.Reader) error {
	c.body = body
	return nil
}

func (b *LargeBucket) objects(prefix string) (objects []bucket.Object) {
	hour, err := time.Parse(backup.HourLayout+"/", strings.TrimPrefix(prefix, backup.LogDir(ClusterA)))
	if err != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		for name, content := range b.stored {
			if strings.HasPrefix(name, prefix) {
				objects = append(objects, bucket.Object{Name: name, Size: int64(len(content)), Modified: b.Ended})
			}
		}
		return objects
	}
	for written := hour; written.Before(hour.Add(time.Hour)) && !written.After(b.Ended); written = written.Add(b.Interval) {
		for node := range oldPartitions {
			if b.Lost == nil || !b.Lost(written, node) {
				objects = append(objects, bucket.Object{Name: backup.LogName(ClusterA, fmt.Sprint(node), written), Size: 2 << 20})
			}
		}
	}
	return objects
}

// List implements bucket.Bucket.
func (b *LargeBucket) List(ctx context.Context, prefix string, each func(bucket.Object) error) error {
	objects := b.objects(prefix)
	err := b.request(ctx, prefix, len(objects))
	for _, o := range objects {
		if err == nil {
			err = each(o)
		}
	}
	return err
}

// ListDirs implements bucket.Bucket.
func (b *LargeBucket) ListDirs(ctx context.Context, prefix string) ([]string, error) {
	dirNames := map[string]bool{}
	for hour := b.Start; prefix == backup.LogDir(ClusterA) && !hour.After(b.Ended); hour = hour.Add(time.Hour) {
		dirNames[hour.Format(backup.HourLayout)] = true
	}
	for _, o := range b.objects(prefix) {
		if dirName, _, is := strings.Cut(o.Name[len(prefix):], "/"); is {
			dirNames[dirName] = true
		}
	}
	return slices.Sorted(maps.Keys(dirNames)), b.request(ctx, prefix, len(dirNames))
}

// FindQuickly is Find with limits on requests and on simulated time.
func (b *LargeBucket) FindQuickly(t *testing.T, req cluster.RestoreRequest) *cluster.FoundBackup {
	t.Helper()
	before, start := b.Requests.Load(), time.Now()
	found, _, err := backup.Find(t.Context(), b, req)
	require.NoError(t, err)
	t.Logf("%d requests in %s", b.Requests.Load()-before, time.Since(start))
	require.Less(t, b.Requests.Load()-before, int64(600))
	require.Less(t, time.Since(start), 3*time.Second)
	return found
}
