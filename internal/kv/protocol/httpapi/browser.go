package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// GuardBrowsers prevents other websites from reaching a node through a user's browser. Other clients are unaffected. It
// rejects a browser request that
//
//   - is cross-origin and would modify state (cross-site request forgery), or
//   - addresses the node by an unknown host name (DNS rebinding: a name's owner
//     can point it at any address, which makes the owner's pages same-origin).
//
// The known names are localhost and advertisedHost. IP addresses are always accepted.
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

// fromBrowser reports whether a browser sent the request. Over plain HTTP, browsers omit Origin and Sec-Fetch-Site on
// same-origin reads, but they always send a Mozilla User-Agent and Accept-Language. Other clients rarely send both.
func fromBrowser(r *http.Request) bool {
	return r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "" ||
		strings.HasPrefix(r.UserAgent(), "Mozilla/") && r.Header.Get("Accept-Language") != ""
}

// knownHost reports whether the Host header names this node.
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
