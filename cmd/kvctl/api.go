package main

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

// apiRetryTimeout is how long a request is retried across nodes.
const apiRetryTimeout = 15 * time.Second

// apiClient sends HTTP API requests to any node that responds. It is safe for concurrent use.
type apiClient struct {
	session *session
	target  target.Target
	// database is the database that requests apply to.
	database int
	at       time.Time // point in time for reads; zero means now
	// endpoint, if not nil, receives the requests instead of the target's nodes.
	endpoint *apiEndpoint

	mu      sync.Mutex // also guards the session's login
	address string     // current node; "" means pick one
	attempt int
}

// pooledHTTPClient is like noRedirectClient, but keeps enough idle connections for a restore.
var pooledHTTPClient = &http.Client{
	Transport:     &http.Transport{MaxIdleConnsPerHost: maxConcurrentRequests, IdleConnTimeout: time.Minute},
	CheckRedirect: noRedirectClient.CheckRedirect,
}

// do sends a request, retrying on other nodes as needed. The caller must close the response body. Writes carry an
// idempotency key, so they execute once even if several nodes receive them.
func (a *apiClient) do(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	key, start, uncertain := rand.Text(), time.Now(), false
	for {
		response, sent, err := a.try(ctx, method, path, body, key)
		if err == nil {
			return response, nil
		}
		r, refused := err.(*apiError) //nolint:errorlint // try does not wrap it
		if refused && !r.isRetryable() || !refused && !isRetryable(err) {
			return nil, err
		}
		uncertain = uncertain || method != http.MethodGet && (refused && r.Reason == "OUTCOME_UNKNOWN" || !refused && sent)
		a.resetNode()
		if time.Since(start) < apiRetryTimeout && tasks.Sleep(ctx, retryInterval) == nil {
			continue
		}
		if uncertain {
			return nil, fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, err)
		}
		return nil, fmt.Errorf("%w: %w", target.ErrNoNode, err)
	}
}

// write is like do, but discards the response. It drains the body so that the connection can be reused.
func (a *apiClient) write(ctx context.Context, method, path string, body []byte) error {
	response, err := a.do(ctx, method, path, body)
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, response.Body)
	return response.Body.Close()
}

// try sends the request to one node. sent reports whether it may have arrived.
func (a *apiClient) try(ctx context.Context, method, path string, body []byte, key string) (_ *http.Response, sent bool, _ error) {
	address, l, err := a.node(ctx)
	if err != nil {
		return nil, false, err
	}
	to := cmp.Or(a.endpoint, &apiEndpoint{"http://" + address, pooledHTTPClient})
	request, err := http.NewRequestWithContext(ctx, method, to.url+a.scopedPath(path), bytes.NewReader(body))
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
	answer := &apiError{Status: response.StatusCode}
	if text, err := io.ReadAll(io.LimitReader(response.Body, 1<<20)); err != nil || json.Unmarshal(text, answer) != nil {
		answer.Message = response.Status
	}
	if answer.Status == http.StatusNotFound && answer.Reason == "INVALID" {
		answer.Message = "the node's version does not support this request: upgrade all nodes"
	}
	return nil, true, answer
}

// node returns the address and credentials for the next request.
func (a *apiClient) node(ctx context.Context) (string, respclient.Login, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.address == "" {
		address, err := httpAddress(ctx, a.target, a.attempt)
		if err != nil {
			return "", respclient.Login{}, err
		}
		a.address = address
		a.attempt++
	}
	l, err := a.session.login(ctx, a.target)
	return a.address, l, err
}

// resetNode makes the next request go to another node.
func (a *apiClient) resetNode() {
	a.mu.Lock()
	a.address = ""
	a.mu.Unlock()
}

// httpAddress returns the HTTP address of a node that is up. Successive attempts start at different nodes.
func httpAddress(ctx context.Context, t target.Target, attempt int) (string, error) {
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

// noRedirectClient does not follow redirects, so credentials are sent only to the intended node.
var noRedirectClient = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// scopedPath adds the client's database and point in time to an API path.
func (a *apiClient) scopedPath(path string) string {
	if a.database != 0 {
		separator := "?"
		if strings.Contains(path, "?") {
			separator = "&"
		}
		path += separator + "db=" + strconv.Itoa(a.database)
	}
	if a.at.IsZero() {
		return path
	}
	return "/v1/past/" + url.PathEscape(a.at.UTC().Format(time.RFC3339Nano)) + strings.TrimPrefix(path, "/v1")
}
