package bucket_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry/retrytest"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/measure"
)

var allFaults = retrytest.Faults(2500 * time.Millisecond)

// injectEverywhere runs a scenario once for each fault in each of its requests. The runs mostly wait, so they are concurrent.
func injectEverywhere(t *testing.T, faults map[string]retrytest.Fault, scenario func(context.Context, bucket.Bucket) error) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) { injectInto(t, start, faults, scenario) })
}

func injectInto(t *testing.T, start buckettest.Service, faults map[string]retrytest.Fault,
	scenario func(context.Context, bucket.Bucket) error,
) {
	run := func(at int32, fault retrytest.Fault) (requests int32, err error) {
		s, count := start(t), atomic.Int32{}
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			isFaulty := count.Add(1) == at
			if isFaulty {
				fault(w, r, http.HandlerFunc(s.Serve))
			}
			return isFaulty
		}
		limit := 50 * time.Second // less than a request takes to time out
		if measure.Enabled() {
			limit = 15 * time.Second
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		err = scenario(ctx, s.Open(t))
		return count.Load(), err
	}
	requests, err := run(0, nil)
	require.NoError(t, err)
	var runs sync.WaitGroup
	for name, fault := range faults {
		for at := range requests {
			runs.Go(func() {
				_, err := run(at+1, fault)
				assert.NoError(t, err, "%s in request %d", name, at+1)
			})
		}
	}
	runs.Wait()
}

func roundTrip(ctx context.Context, b bucket.Bucket, want []byte) error {
	if err := b.Put(ctx, "dir/object", bytes.NewReader(want)); err != nil {
		return err
	}
	r, err := b.Get(ctx, "dir/object")
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := io.ReadAll(r)
	if err == nil && !bytes.Equal(got, want) {
		err = errors.New("the content differs")
	}
	return err
}

func randomBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestEveryMethodSurvivesAFaultInAnyRequest(t *testing.T) {
	t.Parallel()
	injectEverywhere(t, allFaults, func(ctx context.Context, b bucket.Bucket) error {
		if err := errors.Join(roundTrip(ctx, b, randomBytes(100_000)), b.Create(ctx, "claim", []byte("mine"))); err != nil {
			return err
		}
		if err := b.Create(ctx, "claim", []byte("other")); !errors.Is(err, bucket.ErrExists) {
			return errors.Join(errors.New("a second claim was not refused"), err)
		}
		names, err := b.ListDirs(ctx, "")
		err = errors.Join(err, b.List(ctx, "", func(o bucket.Object) error { names = append(names, o.Name); return nil }))
		if err == nil && fmt.Sprint(names) != "[dir claim dir/object]" {
			err = fmt.Errorf("listed %v", names)
		}
		return errors.Join(err, b.Delete(ctx, "claim"))
	})
}

func TestMultipartUploadSurvivesAFaultInAnyRequest(t *testing.T) {
	t.Parallel()
	want := randomBytes(4 << 20)
	faults := long.Pick(map[string]retrytest.Fault{"unanswered": retrytest.Unanswered}, allFaults)
	injectEverywhere(t, faults, func(ctx context.Context, b bucket.Bucket) error { return roundTrip(ctx, b, want) })
}

// Google's library sends an object that is smaller than a part in one request.
func TestResumableUploadSurvivesAFaultInAnyRequest(t *testing.T) {
	t.Parallel()
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		if !strings.HasPrefix(start(t).Options.URL, "gs:") {
			return
		}
		want := randomBytes(16<<20 + 1)
		scenario := func(ctx context.Context, b bucket.Bucket) error { return roundTrip(ctx, b, want) }
		for name, fault := range allFaults { // one at a time, because each run holds several copies of the object
			injectInto(t, start, map[string]retrytest.Fault{name: fault}, scenario)
		}
	})
}

func TestEarlierObjectDoesNotPassForALostUpload(t *testing.T) {
	t.Parallel()
	s, large := buckettest.New(t), make([]byte, 4<<20)
	b := s.Open(t)
	require.NoError(t, b.Put(t.Context(), "a", bytes.NewReader(large)))
	s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
		completes := r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
		if completes {
			http.Error(w, "<Error><Code>NoSuchUpload</Code></Error>", http.StatusNotFound)
		}
		return completes
	}
	require.Error(t, b.Put(t.Context(), "a", bytes.NewReader(large)))
}
