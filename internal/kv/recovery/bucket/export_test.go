package bucket

import (
	"context"
	"net"
	"net/http"
	"net/url"
)

// OpenVia opens the bucket "backups" so that every connection goes to one local address, whatever the endpoint is. If proxy is
// true, that address is an HTTP proxy.
func OpenVia(o Options, address string, proxy bool) (Bucket, error) {
	t := newTransport()
	if t.Proxy = nil; proxy {
		t.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: address})
	}
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) { return dial(ctx, network, address) }
	return openS3("backups", "", o, t)
}
