// Package nodehttp sends single HTTP requests to a node. Its callers choose the node, and decide whether a request may be repeated.
//
// Any server may respond at a node's address. So a Caller follows no redirect, which would pass on the credentials, limits what it
// reads into memory, and quotes no body in its own errors.
package nodehttp

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
)

const (
	// MaxReplyBytes limits a decompressed JSON reply. The status of a node with 16,384 replicas is much smaller.
	MaxReplyBytes   = 64 << 20
	maxRefusalBytes = 1 << 20
)

// Caller calls one port of one node. Only URL is required. A copy shares the connections of the original.
type Caller struct {
	// URL is the beginning of every request's URL.
	URL string
	// Transport defaults to http.DefaultTransport.
	Transport http.RoundTripper
	// Header is added to every request.
	Header http.Header
	// User and Password are sent unless Password is empty. An empty User means the default user.
	User, Password string
	// MinCompressBytes, if not 0, is the size from which Call compresses a request.
	MinCompressBytes int
	// Refusal returns the error for a response whose status is not 2xx. The default names only the URL and the status.
	Refusal func(response *http.Response, body []byte) error
}

// Call sends request as JSON, and decodes the response into reply. Either may be nil.
func (c Caller) Call(ctx context.Context, method, path string, request, reply any) error {
	body, header, err := c.encode(request)
	if err != nil {
		return err
	}
	response, err := c.send(ctx, method, path, header, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, MaxReplyBytes+1)) // to the end, so that the connection is reused
	switch {
	case err != nil:
		return err
	case len(text) > MaxReplyBytes:
		return fmt.Errorf("%w: it exceeds %d MiB", ErrNotANode, MaxReplyBytes>>20)
	case reply != nil && json.Unmarshal(text, reply) != nil: // its error may quote the body
		return NotANode(response)
	}
	return nil
}

// Open sends body as it is, and returns the body of the response, which may have any length. The caller must close it.
func (c Caller) Open(ctx context.Context, method, path string, body []byte) (io.ReadCloser, error) {
	response, err := c.send(ctx, method, path, nil, body)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// Do adds the caller's header and login to a request, and returns the response whatever its status. It implements connect.HTTPClient.
func (c Caller) Do(request *http.Request) (*http.Response, error) {
	maps.Copy(request.Header, c.Header)
	if c.Password != "" {
		request.SetBasicAuth(cmp.Or(c.User, "default"), c.Password)
	}
	return c.client().Do(request)
}

// Close closes the idle connections.
func (c Caller) Close() { c.client().CloseIdleConnections() }

// ErrNotANode means that some other server has responded.
var ErrNotANode = errors.New("the response is not from a ringkv node")

// NotANode returns ErrNotANode with the status of a response.
func NotANode(response *http.Response) error {
	return fmt.Errorf("%w (status %d)", ErrNotANode, response.StatusCode)
}

func (c Caller) client() *http.Client {
	return &http.Client{
		Transport:     c.Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// encode returns the body of a JSON request, and the headers that describe it.
func (c Caller) encode(request any) ([]byte, http.Header, error) {
	header := http.Header{"Content-Type": {"application/json"}}
	if request == nil {
		return nil, header, nil
	}
	text, err := json.Marshal(request)
	if err != nil || c.MinCompressBytes == 0 || len(text) < c.MinCompressBytes {
		return text, header, err
	}
	header.Set("Content-Encoding", "gzip")
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	_, err = z.Write(text)
	err = errors.Join(err, z.Close())
	return compressed.Bytes(), header, err
}

// send returns a response with a 2xx status, or else an error.
func (c Caller) send(ctx context.Context, method, path string, header http.Header, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.URL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, header)
	response, err := c.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 == 2 {
		return response, nil
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxRefusalBytes))
	switch {
	case err != nil:
		return nil, err
	case c.Refusal == nil:
		return nil, fmt.Errorf("%s: %s", request.URL, response.Status)
	}
	return nil, c.Refusal(response, text)
}
