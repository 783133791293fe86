package bucket

import (
	"bytes"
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

const connectTimeout = 10 * time.Second

// newTransport returns a transport that honors HTTPS_PROXY.
func newTransport() *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSHandshakeTimeout: connectTimeout,
		MaxIdleConnsPerHost: 32,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true, // return stored bytes unchanged
	}
}

// withCustomCA returns a transport that also trusts ca.crt in the directory of credentials, and the file bundle, if they exist.
func withCustomCA(base *http.Transport, credentials, bundle string) http.RoundTripper {
	var files []string
	if credentials != "" {
		files = append(files, filepath.Join(credentials, "ca.crt"))
	}
	if bundle != "" {
		files = append(files, bundle)
	}
	if len(files) == 0 {
		return base
	}
	return &caTransport{base: base, files: files, current: base}
}

// caTransport trusts the certificates in some files besides the public roots. It reads the files for each request, because they
// may be renewed.
type caTransport struct {
	base  *http.Transport
	files []string

	mu      sync.Mutex
	pem     []byte          // guarded by mu
	current *http.Transport // trusts pem; guarded by mu
}

// RoundTrip implements http.RoundTripper.
func (c *caTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t, err := c.transport()
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, err
	}
	return t.RoundTrip(r)
}

// CloseIdleConnections is like the method of http.Transport.
func (c *caTransport) CloseIdleConnections() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current.CloseIdleConnections()
}

func (c *caTransport) transport() (*http.Transport, error) {
	contents := make([][]byte, len(c.files))
	for i, file := range c.files {
		var err error
		if contents[i], err = os.ReadFile(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	pem := bytes.Join(contents, nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	if bytes.Equal(pem, c.pem) {
		return c.current, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	for i, content := range contents {
		if len(content) > 0 && !roots.AppendCertsFromPEM(content) {
			return nil, fmt.Errorf("%s contains no PEM certificate", c.files[i])
		}
	}
	c.current.CloseIdleConnections()
	c.pem, c.current = pem, c.base.Clone()
	c.current.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	return c.current, nil
}
