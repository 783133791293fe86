// Package apiclient is kvctl's client for the HTTP port of a cluster. It finds the nodes through a target.Target, stays with one until
// that fails, and then repeats the request on another.
//
// Package client cannot take its place: that dials the addresses that the nodes advertise, which kvctl does not reach from outside
// Kubernetes, and has only the gRPC API, which lacks restores, users, libraries, usage and reads of the past.
package apiclient

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/nodehttp"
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

// Client sends requests to any node that responds. It is safe for concurrent use while its fields do not change.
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

	mu      sync.Mutex // also held while picking a node and calling Login
	address string     // current node; "" means pick one
	attempt int
}

// pooled keeps enough idle connections for a restore.
var pooled = &http.Transport{MaxIdleConnsPerHost: MaxConcurrentRequests, IdleConnTimeout: time.Minute}

// retries ends long before the nodes forget an idempotency key, which they keep for at least five minutes.
var retries = retry.Schedule{Delay: RetryInterval, Timeout: RetryTimeout}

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
		c.resetNode()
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

// open sends a request to one node after another, until one accepts it or the error is permanent.
func (c *Client) open(ctx context.Context, method, path string, body []byte) (response io.ReadCloser, err error) {
	isWrite, header := method != http.MethodGet, http.Header{}
	if isWrite {
		header.Set("Idempotency-Key", rand.Text())
	}
	uncertain := false
	for range retries.Attempts(ctx) {
		var node nodehttp.Caller
		if node, err = c.node(ctx); err == nil {
			node.Header = header
			if response, err = node.Open(ctx, method, c.scopedPath(path), body); err == nil {
				return response, nil
			}
			uncertain = uncertain || (isWrite && mayHaveExecuted(err))
		}
		if !isRetryable(err) {
			break
		}
		c.resetNode()
	}
	switch {
	case uncertain: // even after a refusal, which says nothing about the attempts before it
		return nil, fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, err)
	case isRetryable(err):
		return nil, fmt.Errorf("%w: %w", target.ErrNoNode, err)
	}
	return nil, err
}

// node returns the caller for the next request.
func (c *Client) node(ctx context.Context) (nodehttp.Caller, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.pickNodeLocked(ctx); err != nil {
		return nodehttp.Caller{}, err
	}
	to := cmp.Or(c.Endpoint, &Endpoint{"http://" + c.address, pooled})
	l, err := c.Login(ctx)
	return nodehttp.Caller{URL: to.url, Transport: to.transport, User: l.User, Password: l.Password, Refusal: errorOf}, err
}

// pickNodeLocked sets the current node if there is none. The caller must hold mu.
func (c *Client) pickNodeLocked(ctx context.Context) (err error) {
	if c.address != "" {
		return nil
	}
	if c.address, err = Address(ctx, c.Target, c.attempt); err == nil {
		c.attempt++
	}
	return err
}

// resetNode makes the next request go to another node.
func (c *Client) resetNode() {
	c.mu.Lock()
	c.address = ""
	c.mu.Unlock()
}

// Address returns the HTTP address of a node that is up. Successive attempts start at different nodes.
func Address(ctx context.Context, t target.Target, attempt int) (string, error) {
	o, err := t.Observe(ctx)
	if err != nil {
		return "", err
	}
	nodes := o.NodesForReading()
	for i := range nodes {
		address, err := t.Address(ctx, nodes[(i+attempt)%len(nodes)].Name, target.HTTP)
		if err == nil {
			return address, nil
		}
	}
	return "", errNoNodeResponds
}

// scopedPath adds the client's database and point in time to an API path.
func (c *Client) scopedPath(path string) string {
	if c.Database != 0 {
		separator := "?"
		if strings.Contains(path, "?") {
			separator = "&"
		}
		path += separator + "db=" + strconv.Itoa(c.Database)
	}
	if c.At.IsZero() {
		return path
	}
	return "/v1/past/" + url.PathEscape(c.At.UTC().Format(time.RFC3339Nano)) + strings.TrimPrefix(path, "/v1")
}
