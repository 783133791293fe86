package bucket_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
)

func TestListPaginates(t *testing.T) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		b := start(t).Open(t)
		const count = 1002 // more than one page
		for i := range count {
			require.NoError(t, b.Put(t.Context(), fmt.Sprintf("%04d/x", i), strings.NewReader("")))
		}
		dirNames, err := b.ListDirs(t.Context(), "")
		require.NoError(t, err)
		for _, listed := range [][]string{names(t, b, ""), dirNames} {
			require.Equal(t, count, len(listed))
			require.IsIncreasing(t, listed)
		}
	})
}

func TestInterruptedDownloadResumes(t *testing.T) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		s, want := start(t), randomBytes(2<<20)
		b := s.Open(t)
		require.NoError(t, b.Put(t.Context(), "a", bytes.NewReader(want)))
		var requests atomic.Int32
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			breaks := requests.Add(1) <= 2
			if breaks {
				s.ServeTruncated(w, r, 300_000)
			}
			return breaks
		}
		require.True(t, bytes.Equal(want, content(t, b, "a")))
		require.Greater(t, requests.Load(), int32(2))
	})
}

func TestResumedDownloadDoesNotMixVersions(t *testing.T) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		s := start(t)
		b := s.Open(t)
		require.NoError(t, b.Put(t.Context(), "a", bytes.NewReader(randomBytes(1<<20))))
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			s.ServeTruncated(w, r, 800_000)
			return true
		}
		body, err := b.Get(t.Context(), "a")
		require.NoError(t, err)
		defer body.Close()
		require.NoError(t, b.Put(t.Context(), "a", bytes.NewReader(make([]byte, 1<<20))))
		_, err = io.ReadAll(body)
		require.Error(t, err)
	})
}

func TestCreateLosesToAWriteJustBeforeItsOwn(t *testing.T) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		s := start(t)
		b := s.Open(t)
		var overtaken atomic.Bool
		s.Intercept = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodGet && !overtaken.Swap(true) {
				assert.NoError(t, b.Create(r.Context(), "claim", []byte("rival")))
			}
			return false
		}
		require.ErrorIs(t, b.Create(t.Context(), "claim", []byte("mine")), bucket.ErrExists)
		require.Equal(t, "rival", string(content(t, b, "claim")))
	})
}

func TestUploadThatIsDamagedOnTheWayFails(t *testing.T) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		s := start(t)
		s.Intercept = func(_ http.ResponseWriter, r *http.Request) bool {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(bytes.Replace(body, []byte("intact"), []byte("broken"), 1)))
			return false
		}
		for _, count := range []int{1, 1 << 20, 3 << 20} {
			require.Error(t, s.Open(t).Put(t.Context(), "a", strings.NewReader(strings.Repeat("intact", count))), count)
		}
	})
}

func TestMissingBucketDoesNotLookEmpty(t *testing.T) {
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		s := start(t)
		s.Options.URL += "x"
		b := s.Open(t)
		_, err := b.ListDirs(t.Context(), "")
		require.ErrorIs(t, err, bucket.ErrNoBucket)
		require.ErrorIs(t, b.List(t.Context(), "", nil), bucket.ErrNoBucket)
		require.ErrorIs(t, b.Create(t.Context(), "a", nil), bucket.ErrNoBucket)
		require.ErrorIs(t, b.Put(t.Context(), "a", bytes.NewReader(make([]byte, 5<<20))), bucket.ErrNoBucket)
	})
}
