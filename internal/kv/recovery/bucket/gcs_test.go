package bucket_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

func TestGoogleKeyIsReloaded(t *testing.T) {
	c := newCloud(t)
	b := c.open(t, "gs")
	c.write(t, "any-name", c.googleKey(t))
	require.Equal(t, "Bearer 1", c.authorization(t, b))
	c.write(t, "any-name", "\xff\xfe"+strings.Join(strings.Split(c.googleKey(t)+"\r\n", ""), "\x00")+"\x00") // UTF-16
	require.Equal(t, "Bearer 2", c.authorization(t, b))
}

func TestTruncatedGoogleKeyIsReported(t *testing.T) {
	c := newCloud(t)
	c.write(t, "key.json", `{"type":"service_account",`)
	require.ErrorContains(t, c.open(t, "gs").Delete(t.Context(), "a"), "its JSON file is invalid (unexpected end")
}

func TestGoogleErrorsAreClassified(t *testing.T) {
	c := newCloud(t)
	for _, test := range []struct {
		status      int
		body, words string
		want        error
	}{
		{404, "No such object: backups/a", "no such object: a", bucket.ErrNotFound},
		{404, "The specified bucket does not exist.", "gs://backups at https://", bucket.ErrNoBucket},
		{403, `{"error":{"code":403,"message":"no storage.objects.get access"}}`, `"no storage.objects.get access"`, bucket.ErrAccessDenied},
		{403, `{"error":{"message":"over quota","errors":[{"reason":"quotaExceeded"}]}}`, "over quota", bucket.ErrFull},
	} {
		c.answer(test.status, test.body)
		_, err := c.open(t, "gs").Get(t.Context(), "a")
		require.ErrorIs(t, err, test.want)
		require.ErrorContains(t, err, test.words)
	}
}

func TestGoogleForbidsForOtherReasonsThanCredentials(t *testing.T) {
	c := newCloud(t)
	c.answer(http.StatusForbidden, `{"error":{"message":"retained","errors":[{"reason":"retentionPolicyNotMet"}]}}`)
	err := c.open(t, "gs").Delete(t.Context(), "a")
	require.ErrorContains(t, err, "retained")
	require.NotErrorIs(t, err, bucket.ErrAccessDenied)

	var once sync.Once
	c.store = func(w http.ResponseWriter, _ *http.Request) {
		once.Do(func() { http.Error(w, `{"error":{"errors":[{"reason":"rateLimitExceeded"}]}}`, http.StatusForbidden) })
	}
	require.NoError(t, c.open(t, "gs").Delete(t.Context(), "a"))
}

func TestInsufficientStorageMeansFull(t *testing.T) {
	c := newCloud(t)
	c.answer(http.StatusInsufficientStorage, "")
	for _, scheme := range []string{"gs", "azblob"} {
		require.ErrorIs(t, c.open(t, scheme).Delete(t.Context(), "a"), bucket.ErrFull, scheme)
	}
}

func TestGoogleGetsAPartAgainThatItHasNotStoredInFull(t *testing.T) {
	c := newCloud(t)
	ranges := make(chan string, 100)
	c.store = func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.Method == http.MethodPost {
			assert.Equal(t, "shop", r.URL.Query().Get("kmsKeyName"))
			w.Header().Set("Location", c.url+"?upload_id=1")
			return
		}
		ranges <- r.Header.Get("Content-Range")
		w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", min(len(ranges), 2)*8<<20-1))
		_, _ = io.WriteString(w, `{"name":"a"}`)
	}
	require.NoError(t, c.open(t, "gs").Put(t.Context(), "a", bytes.NewReader(make([]byte, 16<<20))))
	require.Len(t, ranges, 3)
	require.Equal(t, []string{"bytes 0-16777215/*", "bytes 0-16777215/*", "bytes */16777216"}, []string{<-ranges, <-ranges, <-ranges})
}

func TestDirectoryPlaceholderIsNotListed(t *testing.T) {
	c := newCloud(t)
	c.answer(http.StatusOK, `{"items":[{"name":"shop/","size":"0"},{"name":"shop/a","size":"1"}]}`)
	require.Equal(t, []string{"shop/a"}, names(t, c.open(t, "gs"), ""))
}
