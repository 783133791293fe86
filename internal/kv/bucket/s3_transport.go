package bucket

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
)

const (
	connectTimeout = 10 * time.Second
	// silence is how long a store may be without a sign of life before a request is tried anew.
	// It joins the parts of large objects in this time.
	silence = 2 * time.Minute
)

// newTransport returns a transport that honors HTTPS_PROXY.
func newTransport() *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         dial,
		TLSHandshakeTimeout: connectTimeout,
		MaxIdleConnsPerHost: 32,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true, // what is stored packed is wanted packed
	}
}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &attentive{conn}, nil
}

// attentive is a connection that fails when nothing has moved on it for a while.
type attentive struct{ net.Conn }

func (a *attentive) Read(p []byte) (int, error) {
	return move(a, a.Conn.Read, p)
}

func (a *attentive) Write(p []byte) (int, error) {
	return move(a, a.Conn.Write, p)
}

// move sets the deadline of both directions: an answer is waited for while a request is written.
func move(a *attentive, by func([]byte) (int, error), p []byte) (int, error) {
	if err := a.SetDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return by(p)
}

// withAuthority returns a transport that also trusts ca.crt in the directory of credentials, if there is one.
func withAuthority(base *http.Transport, credentials string) http.RoundTripper {
	if credentials == "" {
		return base
	}
	return &authorityTransport{base: base, file: filepath.Join(credentials, "ca.crt"), current: base}
}

// authorityTransport trusts the certificates in a file besides the public roots. It reads the file for each request, because the
// file may be renewed.
type authorityTransport struct {
	base *http.Transport
	file string

	mu      sync.Mutex
	pem     []byte          // guarded by mu
	current *http.Transport // trusts pem; guarded by mu
}

// RoundTrip implements http.RoundTripper.
func (a *authorityTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t, err := a.transport()
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, err
	}
	return t.RoundTrip(r)
}

func (a *authorityTransport) transport() (*http.Transport, error) {
	pem, err := os.ReadFile(a.file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if bytes.Equal(pem, a.pem) {
		return a.current, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	if len(pem) > 0 && !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains no PEM certificate", a.file)
	}
	a.current.CloseIdleConnections()
	a.pem, a.current = pem, a.base.Clone()
	a.current.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	return a.current, nil
}
