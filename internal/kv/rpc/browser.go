package rpc

import (
	"net"
	"net/http"
	"net/netip"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// GuardBrowsers keeps web pages of other sites from using a node through the browser of
// somebody who can reach it. Programs notice nothing of it. A browser's request is refused
//
//   - if it would change something and comes from a page of another origin;
//   - if it calls the node by a name that is not known to be the node's: the owner of a
//     name can let it lead to any address, and then his pages are of the same origin.
//
// Known names are localhost and advertisedHost; an IP address is always fine.
func GuardBrowsers(next http.Handler, advertisedHost string) http.Handler {
	origins := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case origins.Check(r) != nil:
			writeError(w, forbidden("refused: cross-site request from a web page"))
		case fromBrowser(r) && !knownHost(r.Host, advertisedHost):
			writeError(w, forbidden("refused: a browser request used the unrecognized host name %q: use the node's IP address or "+
				"localhost, or start the node with --advertise-host", r.Host))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

func forbidden(format string, args ...any) *connect.Error {
	return apiError(connect.CodePermissionDenied, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID}, format, args...)
}

// fromBrowser tells whether a browser sent the request. To a name without HTTPS browsers
// send reads of the same origin without the two headers made for this, but always say who
// they are and which language they want; programs that do both are rare.
func fromBrowser(r *http.Request) bool {
	return r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "" ||
		strings.HasPrefix(r.UserAgent(), "Mozilla/") && r.Header.Get("Accept-Language") != ""
}

// knownHost tells whether the Host header names the node itself.
func knownHost(header, advertised string) bool {
	host, _, err := net.SplitHostPort(header)
	if err != nil {
		host = header // without a port
	}
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return strings.EqualFold(host, "localhost") || strings.EqualFold(host, strings.TrimSuffix(advertised, "."))
}
