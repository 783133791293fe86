// Package buckettest provides object stores for tests: an in-process S3-compatible server, which verifies request signatures, and the
// emulators of other services.
package buckettest

import (
	"bytes"
	"context"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Credentials that a Server accepts.
const (
	AccessKeyID     = "AKIATEST"
	SecretAccessKey = "the secret of the tests"
)

// Server is an object store with one initially empty bucket.
type Server struct {
	// Options addresses the bucket, with a directory of valid credentials.
	Options bucket.Options
	// Intercept, if not nil, is called before each request. It returns true if it has handled the request.
	Intercept func(w http.ResponseWriter, r *http.Request) bool

	handler, unsigned http.Handler
}

// New starts an S3 server with a bucket named "backups". It is stopped when the test ends.
func New(t testing.TB) *Server {
	store := &backend{Backend: s3mem.New()}
	require.NoError(t, store.CreateBucket(t.Context(), "backups"))
	s := &Server{handler: gofakes3.New(store, gofakes3.WithV4Auth(map[string]string{AccessKeyID: SecretAccessKey})).Server()}
	s.unsigned = gofakes3.New(store).Server()
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.Options = bucket.Options{URL: "s3://backups", Endpoint: server.URL, Credentials: t.TempDir()}
	WriteCredentials(t, s.Options.Credentials, SecretAccessKey)
	return s
}

// ServeHTTP implements http.Handler, so that a test can offer the store at another address, or with TLS.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.Intercept == nil || !s.Intercept(w, r) {
		s.handler.ServeHTTP(w, r)
	}
}

// Serve serves a request without calling Intercept.
func (s *Server) Serve(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// ServeUnsigned serves a request without checking its signature.
func (s *Server) ServeUnsigned(w http.ResponseWriter, r *http.Request) { s.unsigned.ServeHTTP(w, r) }

// backend corrects s3mem where it differs from S3.
type backend struct {
	*s3mem.Backend
	writing sync.Mutex
}

// PutObject checks If-None-Match atomically with the write. The library checks it only beforehand.
func (b *backend) PutObject(ctx context.Context, bucket, name string, meta map[string]string, body io.Reader, size int64,
) (gofakes3.PutObjectResult, error) {
	content, err := gofakes3.ReadAll(body, size) // a slow upload must not block the others
	if err != nil {
		return gofakes3.PutObjectResult{}, err
	}
	b.writing.Lock()
	defer b.writing.Unlock()
	exists, etag := false, ""
	if object, err := b.HeadObject(ctx, bucket, name); err == nil {
		exists, etag = true, hex.EncodeToString(object.Hash)
	}
	if err := gofakes3.CheckWriteConditions(ctx, exists, etag); err != nil {
		return gofakes3.PutObjectResult{}, err
	}
	return b.Backend.PutObject(ctx, bucket, name, meta, bytes.NewReader(content), size)
}

// ListBucket treats an empty delimiter as none.
func (b *backend) ListBucket(
	ctx context.Context, name string, prefix *gofakes3.Prefix, page gofakes3.ListBucketPage,
) (*gofakes3.ObjectList, error) {
	prefix.HasDelimiter = prefix.Delimiter != ""
	return b.Backend.ListBucket(ctx, name, prefix, page)
}

// CountReads starts counting object downloads, and returns a function that reports the count.
func (s *Server) CountReads() func() int {
	var reads atomic.Int64
	s.Intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet && strings.Contains(strings.TrimPrefix(r.URL.Path, "/backups/"), "/") {
			reads.Add(1)
		}
		return false
	}
	return func() int { return int(reads.Load()) }
}

// ServeTruncated serves a request, but aborts the connection once the response exceeds after bytes.
func (s *Server) ServeTruncated(w http.ResponseWriter, r *http.Request, after int) {
	s.handler.ServeHTTP(&truncatingWriter{ResponseWriter: w, remaining: after}, r)
}

type truncatingWriter struct {
	http.ResponseWriter
	remaining int
}

func (w *truncatingWriter) Write(p []byte) (int, error) {
	if w.remaining -= len(p); w.remaining < 0 {
		panic(http.ErrAbortHandler)
	}
	return w.ResponseWriter.Write(p)
}

// Open returns the server's bucket.
func (s *Server) Open(t testing.TB) bucket.Bucket {
	b, err := bucket.Open(s.Options)
	require.NoError(t, err)
	return b
}

// WriteCredentials writes credentials to dir in the layout of a mounted Secret.
func WriteCredentials(t testing.TB, dir, secret string) {
	for name, value := range map[string]string{"accessKeyID": AccessKeyID, "secretAccessKey": secret} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(value+"\n"), 0o600))
	}
}
