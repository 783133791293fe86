package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGuardBrowsersRejectsCrossSiteRequests(t *testing.T) {
	served := 0
	h := GuardBrowsers(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }), "kv-0.example.com")
	for name, c := range map[string]struct {
		method, host, headers string
		refused               string
	}{
		"curl":                         {"PUT", "anything.example:8080", "User-Agent: curl/8", ""},
		"client behind a service mesh": {"GET", "kv", "Accept-Language: *", ""},
		"PowerShell":                   {"PUT", "kv:8080", "User-Agent: Mozilla/5.0 WindowsPowerShell/5.1", ""},
		"browser, by IP address":       {"GET", "10.0.0.7:8080", "Sec-Fetch-Site: none", ""},
		"browser, by IPv6 address":     {"GET", "[fd00::1]:8080", "Sec-Fetch-Site: none", ""},
		"browser, by advertised name":  {"GET", "KV-0.example.com.:8080", "Sec-Fetch-Site: none", ""},
		"same origin":                  {"PUT", "localhost:8080", "Sec-Fetch-Site: same-origin|Origin: http://localhost:8080", ""},
		"cross-site request": {
			"POST", "localhost:8080", "Sec-Fetch-Site: cross-site|Origin: http://evil.example", "cross-site request",
		},
		"cross-site request from an older browser": {"POST", "127.0.0.1:8080", "Origin: http://evil.example", "cross-site request"},
		"sandboxed form":           {"POST", "127.0.0.1:8080", "Origin: null", "cross-site request"},
		"DNS rebinding":            {"PUT", "evil.example:8080", "Origin: http://evil.example:8080", "--advertise-host"},
		"DNS rebinding with HTTPS": {"GET", "evil.example", "Sec-Fetch-Site: same-origin", "--advertise-host"},
		"DNS rebinding, read only": {
			"GET", "evil.example:8080", "User-Agent: Mozilla/5.0 (X11)|Accept-Language: en", "--advertise-host",
		},
		"name that starts like an IP address": {"GET", "127.0.0.1.evil.example", "Sec-Fetch-Site: same-origin", "--advertise-host"},
	} {
		r := httptest.NewRequest(c.method, "/v1/keys/k", nil)
		r.Host = c.host
		for _, header := range strings.Split(c.headers, "|") {
			field, value, _ := strings.Cut(header, ": ")
			r.Header.Set(field, value)
		}
		w, before := httptest.NewRecorder(), served
		h.ServeHTTP(w, r)
		if c.refused == "" {
			require.Equal(t, before+1, served, name)
			continue
		}
		require.Equal(t, before, served, name)
		require.Equal(t, http.StatusForbidden, w.Code, name)
		require.Contains(t, w.Body.String(), c.refused, name)
	}
}
