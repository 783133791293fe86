// Package apiclient is kvctl's client for the HTTP port of a cluster. It finds the nodes through a target.Target, stays with one until
// that fails, and then repeats the request on another. A write executes at most once.
package apiclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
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

// noRedirectClient does not follow redirects, so credentials are sent only to the intended node.
var noRedirectClient = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// pooledHTTPClient is like noRedirectClient, but keeps enough idle connections for a restore.
var pooledHTTPClient = &http.Client{
	Transport:     &http.Transport{MaxIdleConnsPerHost: MaxConcurrentRequests, IdleConnTimeout: time.Minute},
	CheckRedirect: noRedirectClient.CheckRedirect,
}

// Do sends a request, retrying on other nodes as needed. The caller must close the response body. Writes carry an
// idempotency key, so they execute once even if several nodes receive them.
func (c *Client) Do(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	key, start, uncertain := rand.Text(), time.Now(), false
	for {
		response, sent, err := c.try(ctx, method, path, body, key)
		if err == nil {
			return response, nil
		}
		r, refused := err.(*Error) //nolint:errorlint // try does not wrap it
		if refused && !r.isRetryable() || !refused && !isRetryable(err) {
			return nil, err
		}
		uncertain = uncertain || method != http.MethodGet && (refused && r.Reason == "OUTCOME_UNKNOWN" || !refused && sent)
		c.ResetNode()
		if time.Since(start) < RetryTimeout && tasks.Sleep(ctx, RetryInterval) == nil {
			continue
		}
		if uncertain {
			return nil, fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, err)
		}
		return nil, fmt.Errorf("%w: %w", target.ErrNoNode, err)
	}
}

// Write is like Do, but discards the response. It drains the body so that the connection can be reused.
func (c *Client) Write(ctx context.Context, method, path string, body []byte) error {
	response, err := c.Do(ctx, method, path, body)
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, response.Body)
	return response.Body.Close()
}

// try sends the request to one node. sent reports whether it may have arrived.
func (c *Client) try(ctx context.Context, method, path string, body []byte, key string) (_ *http.Response, sent bool, _ error) {
	address, l, err := c.node(ctx)
	if err != nil {
		return nil, false, err
	}
	to := cmp.Or(c.Endpoint, &Endpoint{"http://" + address, pooledHTTPClient})
	request, err := http.NewRequestWithContext(ctx, method, to.url+c.scopedPath(path), bytes.NewReader(body))
	if err != nil {
		return nil, false, err
	}
	if l.IsSet() {
		request.SetBasicAuth(l.String(), l.Password)
	}
	if method != http.MethodGet {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := to.client.Do(request)
	if err != nil {
		return nil, true, err
	}
	if response.StatusCode < http.StatusBadRequest {
		return response, true, nil
	}
	defer response.Body.Close()
	answer := &Error{Status: response.StatusCode}
	if text, err := io.ReadAll(io.LimitReader(response.Body, 1<<20)); err != nil || json.Unmarshal(text, answer) != nil {
		answer.Message = response.Status
	}
	if answer.Status == http.StatusNotFound && answer.Reason == "INVALID" {
		answer.Message = "the node's version does not support this request: upgrade all nodes"
	}
	return nil, true, answer
}

// node returns the address and credentials for the next request.
func (c *Client) node(ctx context.Context) (string, respclient.Login, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.pickNodeLocked(ctx); err != nil {
		return "", respclient.Login{}, err
	}
	l, err := c.Login(ctx)
	return c.address, l, err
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

// ResetNode makes the next request go to another node.
func (c *Client) ResetNode() {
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
