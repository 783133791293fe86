package client

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"
)

// maxIdleConnections is how many HTTP/1.1 requests can be in flight to one node without opening new connections.
const maxIdleConnections = 128

func newHTTPClient(o *Options, l *login, protocols http.Protocols) *http.Client {
	dialer := net.Dialer{Timeout: time.Second}
	if o.PickNode != nil {
		dialer.Timeout = 5 * time.Second // the node may be far away
	}
	var transport http.RoundTripper = &http.Transport{
		Protocols:           &protocols,
		TLSClientConfig:     o.TLS.Clone(),
		DialContext:         dialer.DialContext,
		IdleConnTimeout:     time.Minute,
		MaxIdleConnsPerHost: maxIdleConnections,
		// Pings detect a node that lost power, which neither responds nor closes the connection.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 2 * time.Second, PingTimeout: 2 * time.Second},
	}
	transport = withHeader{transport, l.add}
	if o.Header != nil { // runs first, so its headers take precedence
		transport = withHeader{transport, o.Header}
	}
	// Nodes never redirect, and following a redirect could leak the credentials.
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// withHeader adds headers to each request.
type withHeader struct {
	http.RoundTripper
	add func(context.Context, http.Header) error
}

// RoundTrip implements http.RoundTripper.
func (h withHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	if err := h.add(r.Context(), r.Header); err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // required by http.RoundTripper
		}
		return nil, notSentError{fmt.Errorf("build the request header: %w", err)}
	}
	return h.RoundTripper.RoundTrip(r)
}

// CloseIdleConnections forwards the call from http.Client to the underlying transport.
func (h withHeader) CloseIdleConnections() {
	(&http.Client{Transport: h.RoundTripper}).CloseIdleConnections()
}
