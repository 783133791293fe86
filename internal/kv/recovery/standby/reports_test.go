package standby

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// strictBucket is a bucket in memory that counts what would be costly in an object store.
type strictBucket struct {
	bucket.Bucket
	objects          map[string]string
	isImmutable      bool
	replaced, listed int
}

func newStrictBucket() *strictBucket { return &strictBucket{objects: map[string]string{}} }

func (*strictBucket) String() string { return "strict" }

func (b *strictBucket) Put(_ context.Context, name string, body io.Reader) error {
	if _, exists := b.objects[name]; exists {
		b.replaced++
		if b.isImmutable {
			return bucket.ErrAccessDenied
		}
	}
	content, err := io.ReadAll(body)
	b.objects[name] = string(content)
	return err
}

func (b *strictBucket) Create(_ context.Context, name string, body []byte) error {
	if old, exists := b.objects[name]; exists && old != string(body) {
		return bucket.ErrExists
	}
	b.objects[name] = string(body)
	return nil
}

func (b *strictBucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	content, exists := b.objects[name]
	if !exists {
		return nil, bucket.ErrNotFound
	}
	return io.NopCloser(strings.NewReader(content)), nil
}

func (b *strictBucket) List(_ context.Context, prefix string, each func(bucket.Object) error) error {
	for _, name := range slices.Sorted(maps.Keys(b.objects)) {
		if strings.HasPrefix(name, prefix) {
			b.listed++
			if err := each(bucket.Object{Name: name}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *strictBucket) Delete(_ context.Context, name string) error {
	if b.isImmutable {
		return bucket.ErrAccessDenied
	}
	delete(b.objects, name)
	return nil
}

func (out *outbox) send(t *testing.T, b bucket.Bucket, from string, sent cluster.Millis, format int) {
	number, err := out.put(t.Context(), b, &Report{From: from, To: "east", Sent: sent}, format, "", time.Now())
	require.NoError(t, err)
	if number%tidyInterval == tidyInterval-1 {
		_ = reportsTo("east").tidy(t.Context(), b, number) // the bucket may be immutable
	}
}

func (in *inbox) receive(t *testing.T, b bucket.Bucket, format int) (sent []cluster.Millis) {
	require.NoError(t, in.read(t.Context(), b, "east", format, func(r *Report) { sent = append(sent, r.Sent) }))
	return sent
}

func TestReportsReplaceNoObjectAndAreFoundWithShortListings(t *testing.T) {
	t.Parallel()
	const total = 5*blockSize + tidyInterval
	for _, isImmutable := range []bool{false, true} {
		b, out, in := newStrictBucket(), &outbox{}, &inbox{}
		b.isImmutable = isImmutable
		require.Empty(t, in.receive(t, b, formats.Latest))
		for sent := range cluster.Millis(total) {
			out.send(t, b, "west", sent, formats.Latest)
			require.Equal(t, []cluster.Millis{sent}, in.receive(t, b, formats.Latest))
		}
		require.Zero(t, b.replaced)
		if !isImmutable {
			require.Len(t, b.objects, blockSize+tidyInterval)
		}
		b.listed = 0
		require.Equal(t, []cluster.Millis{total - 1}, new(inbox).receive(t, b, formats.Latest))
		require.Less(t, b.listed, 2*tidyInterval)
	}
}

func TestReportsOfTwoSendersAllArrive(t *testing.T) {
	t.Parallel()
	b, west, north, in := newStrictBucket(), &outbox{}, &outbox{}, &inbox{}
	in.receive(t, b, formats.Latest)
	west.send(t, b, "west", 1, formats.Latest)
	north.send(t, b, "north", 2, formats.Latest)
	b.objects[reportsTo("east").name(2)] = "corrupt"
	west.send(t, b, "west", 3, formats.Latest)
	require.Equal(t, []cluster.Millis{1, 2, 3}, in.receive(t, b, formats.Latest))
}

func TestReaderFindsTheReportsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, out, in := newStrictBucket(), &outbox{}, &inbox{}
		sent := cluster.Millis(0)
		sendFor := func(count int) {
			for range count {
				sent++
				out.send(t, b, "west", sent, formats.Latest)
				time.Sleep(time.Second)
			}
		}
		sendFor(1)
		in.receive(t, b, formats.Latest)
		time.Sleep(cursorLifetime)
		require.Empty(t, in.receive(t, b, formats.Latest), "a silent standby does not seem to report")

		sendFor(3 * blockSize)
		require.Equal(t, []cluster.Millis{sent}, in.receive(t, b, formats.Latest), "after an outage")

		clear(b.objects)
		sendFor(tidyInterval)
		require.Equal(t, []cluster.Millis{sent}, in.receive(t, b, formats.Latest), "after the location was emptied")
	})
}

func TestReportsReachAndComeFromAnEarlierRelease(t *testing.T) {
	t.Parallel()
	const old = formats.NumberedReports - 1
	b, out, in := newStrictBucket(), &outbox{}, &inbox{}
	require.NoError(t, backup.PutJSON(t.Context(), b, "east/standby/report.json", Report{From: "west", Sent: 1}))
	require.Equal(t, []cluster.Millis{1}, in.receive(t, b, old))
	require.Empty(t, in.receive(t, b, old))

	out.send(t, b, "west", 2, old)
	require.Contains(t, b.objects["east/standby/report.json"], `"sent":2`)
	require.Equal(t, []cluster.Millis{2}, in.receive(t, b, old), "only once")

	_, err := new(outbox).put(t.Context(), b, &Report{From: "north", To: "east", Sent: 3}, old, "west", timeOf(3))
	require.NoError(t, err)
	require.Contains(t, b.objects["east/standby/report.json"], `"sent":2`, "the accepted standby keeps that object")
}
