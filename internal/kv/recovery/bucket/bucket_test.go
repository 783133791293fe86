package bucket_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
)

// forEachBackend runs a test against a directory and, for each service, a bucket and a prefix in a bucket.
func forEachBackend(t *testing.T, test func(t *testing.T, b bucket.Bucket)) {
	t.Run("folder", func(t *testing.T) { test(t, openDir(t, t.TempDir())) })
	buckettest.ForEachService(t, func(t *testing.T, start buckettest.Service) {
		t.Run("bucket", func(t *testing.T) { test(t, start(t).Open(t)) })
		t.Run("prefix", func(t *testing.T) {
			s := start(t)
			s.Options.URL += "/of/shop/"
			test(t, s.Open(t))
		})
	})
}

func openDir(t *testing.T, dir string) bucket.Bucket {
	b, err := bucket.Open(bucket.Options{URL: "file://" + dir})
	require.NoError(t, err)
	return b
}

func TestPutGetRoundTrip(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		for _, size := range []int{0, 1, 4 << 20, 16 << 20, 21<<20 + 5} {
			want := bytes.Repeat([]byte("0123456789abcde"), size/15+1)[:size]
			require.NoError(t, b.Put(t.Context(), "a/object", iotest.OneByteReader(bytes.NewReader(want[:min(size, 10)]))))
			require.NoError(t, b.Put(t.Context(), "a/object", bytes.NewReader(want)))
			require.True(t, bytes.Equal(want, content(t, b, "a/object")), size)
			var listed bucket.Object
			require.NoError(t, b.List(t.Context(), "a/", func(o bucket.Object) error { listed = o; return nil }))
			require.EqualValues(t, size, listed.Size)
			require.WithinDuration(t, time.Now(), listed.Modified, time.Hour)
		}
	})
}

func TestFailedPutLeavesNoObject(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		for _, before := range []int{0, 21 << 20} {
			// Libraries may treat io.ErrUnexpectedEOF as the end of the input, but it must fail the upload.
			for _, broken := range []error{errors.New("broken"), io.ErrUnexpectedEOF} {
				body := io.MultiReader(bytes.NewReader(make([]byte, before)), iotest.ErrReader(broken))
				require.ErrorIs(t, b.Put(t.Context(), "half", body), broken)
				_, err := b.Get(t.Context(), "half")
				require.ErrorIs(t, err, bucket.ErrNotFound)
				require.Empty(t, names(t, b, ""))
			}
		}
	})
}

func TestCreateDoesNotOverwrite(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		require.NoError(t, b.Create(t.Context(), "one", []byte("first")))
		require.NoError(t, b.Create(t.Context(), "one", []byte("first")), "a retry with the same content succeeds")
		require.ErrorIs(t, b.Create(t.Context(), "one", []byte("second")), bucket.ErrExists)
		require.Equal(t, "first", string(content(t, b, "one")))
	})
}

func TestConcurrentCreateHasOneWinner(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		const many = 8
		outcomes := make(chan error, many)
		for i := range many {
			go func() { outcomes <- b.Create(t.Context(), "one", fmt.Appendf(nil, "%d", i)) }()
		}
		created := 0
		for range many {
			if err := <-outcomes; err == nil {
				created++
			} else {
				require.ErrorIs(t, err, bucket.ErrExists)
			}
		}
		require.Equal(t, 1, created)
	})
}

func TestCreateIsRetriedAfterAConflict(t *testing.T) {
	for rivalWins, want := range map[bool]error{false: nil, true: bucket.ErrExists} {
		s := buckettest.New(t)
		b := s.Open(t)
		var conflicted atomic.Bool
		s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("If-None-Match") == "" || conflicted.Swap(true) {
				return false
			}
			if rivalWins {
				assert.NoError(t, b.Put(r.Context(), "one", strings.NewReader("rival")))
			}
			w.WriteHeader(http.StatusConflict)
			_, _ = io.WriteString(w, "<Error><Code>ConditionalRequestConflict</Code></Error>")
			return true
		}
		require.ErrorIs(t, b.Create(t.Context(), "one", []byte("mine")), want)
		require.Equal(t, rivalWins, string(content(t, b, "one")) == "rival")
	}
}

func TestObjectsAreListedByName(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		all := []string{"a b/c&d=?%20+:#", "a-b/x", "a/b/1", "a/b/10", "a/b/2", "a/b-2", "ä/'<ü>'", "z"}
		for _, name := range all {
			require.NoError(t, b.Put(t.Context(), name, strings.NewReader(name)))
		}
		require.ElementsMatch(t, all, names(t, b, ""))
		require.IsIncreasing(t, names(t, b, ""))
		require.Equal(t, []string{"a/b-2", "a/b/1", "a/b/10", "a/b/2"}, names(t, b, "a/b"))
		require.Equal(t, []string{"a/b/1", "a/b/10"}, names(t, b, "a/b/1"))
		require.Empty(t, names(t, b, "b/"))

		dirNames, err := b.ListDirs(t.Context(), "")
		require.NoError(t, err)
		require.Equal(t, []string{"a b", "a-b", "a", "ä"}, dirNames)
		dirNames, err = b.ListDirs(t.Context(), "a/")
		require.NoError(t, err)
		require.Equal(t, []string{"b"}, dirNames)
		for _, name := range all {
			require.Equal(t, name, string(content(t, b, name)))
			require.NoError(t, b.Delete(t.Context(), name))
			require.NoError(t, b.Delete(t.Context(), name), "deleting a missing object succeeds")
		}
		require.Empty(t, names(t, b, ""))
		dirNames, err = b.ListDirs(t.Context(), "")
		require.NoError(t, err)
		require.Empty(t, dirNames)
	})
}

func TestInvalidObjectNamesAreRejected(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		for _, name := range []string{"", "/etc/passwd", "../x", "a/../../x", "a//b", "a/", "nul\x00"} {
			require.Error(t, b.Put(t.Context(), name, strings.NewReader("x")), name)
			require.Error(t, b.Create(t.Context(), name, nil), name)
			require.Error(t, b.Delete(t.Context(), name), name)
			_, err := b.Get(t.Context(), name)
			require.Error(t, err, name)
		}
	})
}

func TestListStopsAtFirstError(t *testing.T) {
	forEachBackend(t, func(t *testing.T, b bucket.Bucket) {
		require.NoError(t, b.Put(t.Context(), "a", strings.NewReader("")))
		require.NoError(t, b.Put(t.Context(), "b", strings.NewReader("")))
		enough := errors.New("enough")
		require.ErrorIs(t, b.List(t.Context(), "", func(o bucket.Object) error {
			require.Equal(t, "a", o.Name)
			return enough
		}), enough)
	})
}

func TestMissingRootIsNotCreated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "volume")
	b := openDir(t, dir)
	require.ErrorIs(t, b.Put(t.Context(), "a", strings.NewReader("")), bucket.ErrNoBucket)
	require.ErrorIs(t, b.Create(t.Context(), "a", nil), bucket.ErrNoBucket)
	for _, prefix := range []string{"", "a/", "a/b"} {
		require.ErrorIs(t, b.List(t.Context(), prefix, nil), bucket.ErrNoBucket, "a missing root must not look like an empty bucket")
	}
	_, err := b.ListDirs(t.Context(), "a/")
	require.ErrorIs(t, err, bucket.ErrNoBucket)
	_, err = b.Get(t.Context(), "a")
	require.ErrorIs(t, err, bucket.ErrNoBucket)
	require.EqualError(t, err, "the backup directory "+dir+" does not exist")
	require.NoDirExists(t, dir)
}

// Every method must return an error that identifies the cause, so that the log is actionable.
func TestS3ErrorsAreClassified(t *testing.T) {
	answer := func(status int, code string) func(w http.ResponseWriter, _ *http.Request) bool {
		return func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(status)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>words of the store</Message></Error>", code)
			return true
		}
	}
	for name, test := range map[string]struct {
		change func(s *buckettest.Server)
		want   error
		words  string
	}{
		"no bucket": {func(s *buckettest.Server) { s.Options.URL = "s3://other" }, bucket.ErrNoBucket, "s3://other at http://"},
		"wrong secret": {
			func(s *buckettest.Server) { buckettest.WriteCredentials(t, s.Options.Credentials, "wrong") }, bucket.ErrAccessDenied,
			buckettest.AccessKeyID,
		},
		"no keys":    {func(s *buckettest.Server) { s.Options.Credentials = t.TempDir() }, bucket.ErrAccessDenied, "AWS_ACCESS_KEY_ID"},
		"no Secret":  {func(s *buckettest.Server) { s.Options.Credentials += "/none" }, bucket.ErrAccessDenied, "/none"},
		"expired":    {func(s *buckettest.Server) { s.Intercept = answer(403, "InvalidToken") }, bucket.ErrAccessDenied, "InvalidToken"},
		"Ceph quota": {func(s *buckettest.Server) { s.Intercept = answer(403, "QuotaExceeded") }, bucket.ErrFull, ""},
		"full":       {func(s *buckettest.Server) { s.Intercept = answer(507, "Whatever") }, bucket.ErrFull, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := buckettest.New(t)
			test.change(s)
			b := s.Open(t)
			_, getErr := b.Get(t.Context(), "a")
			for call, err := range map[string]error{
				"Put":    b.Put(t.Context(), "a", strings.NewReader("x")),
				"long":   b.Put(t.Context(), "a", bytes.NewReader(make([]byte, 5<<20))),
				"Create": b.Create(t.Context(), "a", nil),
				"List":   b.List(t.Context(), "", nil),
				"Get":    getErr,
			} {
				require.ErrorIs(t, err, test.want, call)
				require.ErrorContains(t, err, test.words, call)
				require.NotContains(t, err.Error(), buckettest.SecretAccessKey, call)
			}
		})
	}
}

func TestRotatedCredentialsAreReloaded(t *testing.T) {
	s := buckettest.New(t)
	buckettest.WriteCredentials(t, s.Options.Credentials, "of yesterday")
	b := s.Open(t)
	require.ErrorIs(t, b.Create(t.Context(), "a", nil), bucket.ErrAccessDenied)
	buckettest.WriteCredentials(t, s.Options.Credentials, buckettest.SecretAccessKey)
	require.NoError(t, b.Create(t.Context(), "a", nil))
}

func TestAlternativeCredentialFileNames(t *testing.T) {
	for _, names := range [][2]string{
		{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"},
		{"access-key", "secret-key"},
		{"ACCESS_KEY_ID", "ACCESS_SECRET_KEY"},
		{"accessKeyId", "secretKey"},
		{"rootUser", "rootPassword"},
	} {
		s := buckettest.New(t)
		s.Options.Credentials = t.TempDir()
		for i, value := range []string{buckettest.AccessKeyID, buckettest.SecretAccessKey} {
			require.NoError(t, os.WriteFile(filepath.Join(s.Options.Credentials, names[i]), []byte(value), 0o600))
		}
		require.NoError(t, s.Open(t).Create(t.Context(), "a", nil), names)
	}
}

func TestCredentialsFromEnvironment(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", buckettest.AccessKeyID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", buckettest.SecretAccessKey)
	s := buckettest.New(t)
	s.Options.Credentials = ""
	require.NoError(t, s.Open(t).Create(t.Context(), "a", nil))
}

func TestCreateWithoutConditionalWrites(t *testing.T) {
	s := buckettest.New(t)
	s.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("If-None-Match") == "" {
			return false
		}
		w.WriteHeader(http.StatusNotImplemented)
		_, _ = io.WriteString(w, "<Error><Code>NotImplemented</Code></Error>")
		return true
	}
	b := s.Open(t)
	require.NoError(t, b.Create(t.Context(), "a", []byte("1")))
	require.ErrorIs(t, b.Create(t.Context(), "a", []byte("2")), bucket.ErrExists)
}

func TestInvalidOptionsSuggestFix(t *testing.T) {
	for url, words := range map[string]string{
		"":                                    "use s3://BUCKET",
		"/backups":                            "use file:///backups",
		"file://backups/shop":                 "use file:///backups/shop",
		"file:///":                            "a dedicated directory",
		"https://acme.s3.amazonaws.com":       "use s3://BUCKET",
		"s3://":                               "use s3://BUCKET",
		"gs://UPPER":                          "use gs://BUCKET",
		"gcs://acme":                          "gs://BUCKET",
		"azblob://acme.blob.core.windows.net": "use azblob://CONTAINER",
		"s3://UPPER":                          "use s3://BUCKET",
		"s3://acme?region=eu-west-1":          "their own options",
		"s3://acme/../shop":                   "must not contain double slashes or dot segments",
		"s3://AKIA:hush@acme":                 "remove it",
		"s3://AKIA:hu%sh@acme":                "use s3://BUCKET",
		"file:///backups\x7f":                 "use s3://BUCKET",
		"s3://acme-backups.of.shop/a//b/c/":   "must not contain double slashes",
	} {
		_, err := bucket.Open(bucket.Options{URL: url, Credentials: t.TempDir()})
		require.ErrorContains(t, err, words, url)
		require.NotContains(t, err.Error(), "hu")
	}
	for _, endpoint := range []string{
		"s3.example", "s3.example:9000", "https://", "https://s3.example/backups", "https://a:hush@s3.example", "ftp://s3.example",
	} {
		_, err := bucket.Open(bucket.Options{URL: "s3://acme", Endpoint: endpoint, Credentials: t.TempDir()})
		require.ErrorContains(t, err, "use https://HOST", endpoint)
		require.NotContains(t, err.Error(), "hush")
	}
	_, err := bucket.Open(bucket.Options{URL: "file:///a", KMSKey: "alias/shop"})
	require.ErrorContains(t, err, "remove them")
	_, err = bucket.Open(bucket.Options{URL: "gs://acme", Region: "europe-west1"})
	require.ErrorContains(t, err, "takes no region")
	for _, endpoint := range []string{"acme", "https://acme.blob.core.windows.net/backups", "https://acme.blob.core.windows.net?sig=hush"} {
		_, err = bucket.Open(bucket.Options{URL: "azblob://backups", Endpoint: endpoint})
		require.ErrorContains(t, err, "https://ACCOUNT.blob.core.windows.net")
		require.NotContains(t, err.Error(), "hush")
	}
	_, err = bucket.Open(bucket.Options{URL: "s3://acme", Endpoint: "http://s3.example", KMSKey: "alias/shop", Credentials: t.TempDir()})
	require.ErrorContains(t, err, "https://")
}

func TestCanceledContextAbortsRequests(t *testing.T) {
	s := buckettest.New(t)
	b := s.Open(t)
	s.Intercept = func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) }
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, b.Put(ctx, "a", strings.NewReader("x")), context.Canceled)
	require.ErrorIs(t, b.List(ctx, "", nil), context.Canceled)
}

func content(t *testing.T, b bucket.Bucket, name string) []byte {
	r, err := b.Get(t.Context(), name)
	require.NoError(t, err)
	defer r.Close()
	content, err := io.ReadAll(r)
	require.NoError(t, err)
	return content
}

func names(t *testing.T, b bucket.Bucket, prefix string) []string {
	var names []string
	require.NoError(t, b.List(t.Context(), prefix, func(o bucket.Object) error {
		names = append(names, o.Name)
		return nil
	}))
	return names
}
