// Package apiclient is kvctl's use of the public Go client. It finds the nodes through a target.Target, calls the parts of the HTTP API
// that kvctl needs, and converts errors to those that decide kvctl's exit code.
package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// RetryTimeout is how long a request is retried across nodes.
	RetryTimeout = 15 * time.Second
	// RetryInterval is the delay before trying another node.
	RetryInterval = 200 * time.Millisecond
	// MaxConcurrentRequests is how many requests a caller can have in flight without opening new connections.
	MaxConcurrentRequests = 128
)

// Client sends requests to any node that responds. It is safe for concurrent use while its fields do not change. Only Database and At
// may change after the first request.
type Client struct {
	Target target.Target
	// Login returns the user's credentials. Concurrent requests do not call it concurrently.
	Login func(context.Context) (respclient.Login, error)
	// Database is the database that requests apply to.
	Database int
	// At is the point in time that reads see, from the cluster's backups. The zero value means now.
	At time.Time
	// Endpoint, if not nil, receives the requests instead of the target's nodes.
	Endpoint *Endpoint

	retryTimeout time.Duration // replaces RetryTimeout in tests
	picks        atomic.Int64  // how many nodes have been picked

	mu     sync.Mutex
	shared *client.Client // nil until the next request
}

// Write sends a request that changes something. It carries an idempotency key, so it executes once even if several nodes receive it.
// Only a replacement of users or of a restored value can be repeated, which ends as if the request had arrived later. Remembering every
// key of a restore would push out the results that applications still need.
//
// The error wraps target.ErrOutcomeUnknown if the request may have been executed.
func (c *Client) Write(ctx context.Context, method, path string, body []byte) error {
	response, err := c.open(ctx, method, path, body)
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, response) // so that the connection can be reused
	return response.Close()
}

// maxTruncations is how often Read starts again.
const maxTruncations = 5

// Read gets a path and passes the response to read. If read returns ErrTruncated, it is called again with another node's response.
func (c *Client) Read(ctx context.Context, path string, read func(io.Reader) error) error {
	for truncations := 0; ; truncations++ {
		response, err := c.open(ctx, http.MethodGet, path, nil)
		if err != nil {
			return err
		}
		err = read(response)
		_ = response.Close() // fully read or already failed
		if !errors.Is(err, ErrTruncated) || truncations == maxTruncations || ctx.Err() != nil {
			return err
		}
		c.Close() // so that the next request goes to another node
	}
}

// readJSON gets a path and decodes the response.
func (c *Client) readJSON(ctx context.Context, path string, into any) error {
	return c.Read(ctx, path, func(response io.Reader) error {
		if err := json.NewDecoder(response).Decode(into); err != nil {
			return fmt.Errorf("%w: %w", ErrTruncated, err)
		}
		return nil
	})
}

func (c *Client) open(ctx context.Context, method, path string, body []byte) (io.ReadCloser, error) {
	shared, err := c.sharedClient()
	if err != nil {
		return nil, err
	}
	if !c.At.IsZero() {
		path = "/v1/past/" + url.PathEscape(c.At.UTC().Format(time.RFC3339Nano)) + strings.TrimPrefix(path, "/v1")
	}
	response, err := shared.Database(c.Database).Request(ctx, method, path, body)
	return response, explain(err)
}

// sharedClient returns the Go client of all requests, which stays with one node until that fails.
func (c *Client) sharedClient() (_ *client.Client, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shared == nil {
		c.shared, err = c.connect(stopUnlessPrimary)
	}
	return c.shared, err
}

// Close closes the idle connections. A later request picks the next node.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shared != nil {
		c.shared.Close()
		c.shared = nil
	}
}

// stopUnlessPrimary keeps a request from being retried in a cluster that is not the primary, which rarely changes soon.
func stopUnlessPrimary(_ context.Context, failure error) error {
	if IsNotPrimary(failure) {
		return failure
	}
	return nil
}
