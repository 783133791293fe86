//go:build linux

package chaos

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
)

// bucketEndpoint is one cluster's way to the object store. It counts that cluster's requests, and can fail them.
type bucketEndpoint struct {
	location string // as --backup and --follow take it
	requests atomic.Int64
	refusing atomic.Int32 // number of faults that make requests fail
	stalling atomic.Int32 // number of faults that make requests wait

	sampledAt time.Time
}

// newBucketEndpoint serves store on a free port of host until the test ends.
func newBucketEndpoint(t testing.TB, store *buckettest.Server, host string) *bucketEndpoint {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(t, err)
	e := &bucketEndpoint{sampledAt: time.Now()}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.requests.Add(1)
		for e.stalling.Load() > 0 {
			time.Sleep(100 * time.Millisecond)
		}
		if e.refusing.Load() > 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		store.ServeHTTP(w, r)
	})
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	e.location = store.Options.URL + "/soak?endpoint=" + server.URL
	return e
}

// requestsPerMinute returns the rate of requests since it was last called.
func (e *bucketEndpoint) requestsPerMinute() float64 {
	elapsed := time.Since(e.sampledAt)
	e.sampledAt = time.Now()
	return float64(e.requests.Swap(0)) / elapsed.Minutes()
}
