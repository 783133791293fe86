package bucket_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry/retrytest"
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

// resumable makes the store start resumable uploads, and pass the requests for their parts to a handler.
func (c *cloud) resumable(t *testing.T, part http.HandlerFunc) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		assert.Fail(t, "a part was not sent to the configured endpoint")
	}))
	t.Cleanup(elsewhere.Close)
	c.store = func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Query().Has("upload_id") {
			part(w, r)
			return
		}
		assert.Equal(t, "shop", r.URL.Query().Get("kmsKeyName"))
		w.Header().Set("Location", elsewhere.URL+r.URL.Path+"?upload_id=hush")
	}
}

// askForMore answers as Google does to a part that is not the last.
func askForMore(w http.ResponseWriter, stored int) {
	w.Header().Set("X-Http-Status-Code-Override", "308")
	w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", stored-1))
}

func onePart() io.Reader { return bytes.NewReader(make([]byte, 16<<20)) }

func TestGoogleGetsAPartAgainThatItHasNotStoredInFull(t *testing.T) {
	c := newCloud(t)
	ranges := make(chan string, 100)
	c.resumable(t, func(w http.ResponseWriter, r *http.Request) {
		ranges <- r.Header.Get("Content-Range")
		if len(ranges) <= 2 {
			askForMore(w, len(ranges)*8<<20)
			return
		}
		_, _ = io.WriteString(w, `{"name":"a"}`)
	})
	require.NoError(t, c.open(t, "gs").Put(t.Context(), "a", onePart()))
	require.Len(t, ranges, 3)
	require.Equal(t, []string{"bytes 0-16777215/*", "bytes 0-16777215/*", "bytes */16777216"}, []string{<-ranges, <-ranges, <-ranges})
}

func TestGoogleUploadThatCannotFinishFails(t *testing.T) {
	for name, test := range map[string]struct {
		part  http.HandlerFunc
		words string
	}{
		"never ends": {func(w http.ResponseWriter, _ *http.Request) { askForMore(w, 16<<20) }, "the store has only"},
		"ends early": {func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"name":"a"}`) }, "the store has only"},
		"is lost":    {http.NotFound, "the store has lost the upload"},
		"is cut off": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "/upload/"},
	} {
		c := newCloud(t)
		c.resumable(t, test.part)
		err := c.open(t, "gs").Put(t.Context(), "a", onePart())
		require.ErrorContains(t, err, test.words, name)
		require.NotContains(t, err.Error(), "hush", "the ID of an upload grants access")
	}
}

func TestSilentGoogleUploadReportsTheCallersTimeout(t *testing.T) {
	c := newCloud(t)
	c.resumable(t, func(w http.ResponseWriter, r *http.Request) { retrytest.Hang(w, r, nil) })
	ctx, cancel := retry.WithIdleTimeout(t.Context(), time.Second)
	defer cancel()
	require.ErrorIs(t, c.open(t, "gs").Put(ctx, "a", onePart()), retry.TimeoutError{After: time.Second})
}

func TestGoogleLibraryAddsNoRetries(t *testing.T) {
	c := newCloud(t)
	b := c.open(t, "gs")
	busy := func(w http.ResponseWriter) { w.WriteHeader(http.StatusServiceUnavailable) }
	cutOff := func(w http.ResponseWriter) { w.Header().Set("Content-Length", "1") }
	get := func() error {
		_, err := b.Get(t.Context(), "a")
		return err
	}
	for name, test := range map[string]struct {
		answer func(http.ResponseWriter)
		call   func() error
	}{
		"download":        {busy, get},
		"broken download": {cutOff, get},
		"listing":         {busy, func() error { return b.List(t.Context(), "", nil) }},
		"large upload":    {busy, func() error { return b.Put(t.Context(), "a", onePart()) }},
	} {
		var requests atomic.Int32
		c.store = func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			test.answer(w)
		}
		require.Error(t, test.call(), name)
		require.LessOrEqual(t, requests.Load(), int32(8), "%s: the limit of package retry", name)
	}
}

func TestGoogleCreatesOnlyWithAConditionAndAChecksum(t *testing.T) {
	c := newCloud(t)
	c.store = func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			http.NotFound(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		assert.Equal(t, "0", r.URL.Query().Get("ifGenerationMatch"))
		assert.Equal(t, "shop", r.URL.Query().Get("kmsKeyName"))
		assert.Contains(t, string(body), `"crc32c":"4waSgw=="`) // the check value of CRC-32C
		_, _ = io.WriteString(w, `{"name":"a","crc32c":"4waSgw=="}`)
	}
	require.NoError(t, c.open(t, "gs").Create(t.Context(), "a", []byte("123456789")))
}

func TestGoogleEmulatorIsFoundInTheEnvironment(t *testing.T) {
	c := newCloud(t)
	emulator := os.Getenv("GCE_METADATA_HOST") // the same store, without TLS
	t.Setenv("STORAGE_EMULATOR_HOST", emulator)
	require.Equal(t, "Bearer 1", c.authorization(t, c.open(t, "gs")), "an endpoint takes precedence")
	c.url = ""
	b := c.open(t, "gs")
	require.Equal(t, "gs://backups at http://"+emulator, b.String()) // before any request, which could otherwise go to Google
	require.Empty(t, c.authorization(t, b))
}

func TestDirectoryPlaceholderIsNotListed(t *testing.T) {
	c := newCloud(t)
	c.answer(http.StatusOK, `{"items":[{"name":"shop/","size":"0"},{"name":"shop/a","size":"1"}]}`)
	require.Equal(t, []string{"shop/a"}, names(t, c.open(t, "gs"), ""))
}
