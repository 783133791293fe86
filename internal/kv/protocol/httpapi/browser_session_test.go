package httpapi_test

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// TestSessionCookieLogin checks that a session has the user's current permissions and is valid only under the console
// path.
func TestSessionCookieLogin(t *testing.T) {
	_, k := startWithUsers(t)
	api := httpapi.NewAPIServer(k, k.audit).Handler
	sessions, now := httpapi.NewSessions("0123456789", k, k.audit, new(access.Kicks)), time.Now()
	sessions.SetClock(func() time.Time { return now })
	mux := http.NewServeMux()
	mux.Handle(httpapi.ConsolePath+"api/session", sessions)
	mux.Handle(httpapi.ConsolePath+"api/v1/", sessions.Guard(http.StripPrefix(httpapi.ConsolePath+"api", api)))
	mux.Handle(httpapi.ConsolePath+"api/info", sessions.Guard(http.NotFoundHandler(), "info"))
	mux.Handle("/v1/", api)
	server := httptest.NewServer(httpapi.GuardBrowsers(mux, ""))
	defer server.Close()
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	browser := &http.Client{Jar: jar}
	action := func(method, path, body string, headers ...string) (int, string) {
		t.Helper()
		r, err := http.NewRequest(method, server.URL+path, strings.NewReader(body))
		require.NoError(t, err)
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		resp, err := browser.Do(r)
		require.NoError(t, err)
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		if strings.HasPrefix(path, httpapi.ConsolePath) {
			require.Empty(t, resp.Header.Get("WWW-Authenticate"), "the browser would show its own login dialog")
		}
		return resp.StatusCode, string(b)
	}
	status := func(method, path, body string, headers ...string) int {
		t.Helper()
		code, _ := action(method, path, body, headers...)
		return code
	}
	const session, key = httpapi.ConsolePath + "api/session", httpapi.ConsolePath + "api/v1/keys/a/k"

	require.Equal(t, http.StatusCreated, status("PUT", key, "open"), "an open cluster needs no login")
	_, client := action("GET", session, "")
	require.JSONEq(t, `{"needed":false}`, client)

	k.setUser("eve")
	_, client = action("GET", session, "")
	require.JSONEq(t, `{"needed":false,"possible":true}`, client)
	require.Equal(t, http.StatusUnauthorized, status("POST", session, `{"user":"eve","password":"wrong"}`),
		"credentials are verified even if login is optional")

	k.setUser("default")
	k.setUser("ada", "~a/*", "+get", "+set")
	require.Equal(t, http.StatusUnauthorized, status("GET", key, ""))
	_, client = action("GET", session, "")
	require.JSONEq(t, `{"needed":true,"possible":true}`, client)
	require.Equal(t, http.StatusUnauthorized, status("POST", session, `{"user":"ada","password":"wrong"}`))
	require.Equal(t, http.StatusBadRequest, status("POST", session, `ada`))
	require.Equal(t, http.StatusOK, status("POST", session, `{"user":"ada","password":"ada"}`))
	_, client = action("GET", session, "")
	require.JSONEq(t, `{"user":"ada","needed":false}`, client)
	_, value := action("GET", key, "")
	require.Equal(t, "open", value)
	require.Equal(t, http.StatusForbidden, status("GET", httpapi.ConsolePath+"api/v1/keys/b", ""))
	require.Equal(t, http.StatusForbidden, status("GET", httpapi.ConsolePath+"api/info", ""))
	require.Equal(t, http.StatusUnauthorized, status("GET", "/v1/keys/a/k", ""), "the cookie is valid only for console requests")
	require.Equal(t, http.StatusForbidden, status("PUT", key, "x", "Origin", "http://evil.example"))
	const user = httpapi.ConsolePath + "api/v1/users/mallory"
	require.Equal(t, http.StatusForbidden, status("POST", user, `{"newPassword": true}`), "ada lacks the permission")
	k.setUser("ada", "~a/*", "+get", "+set", "+acl")
	require.Equal(t, http.StatusForbidden, status("POST", user, `{"newPassword": true}`, "Origin", "http://evil.example"))
	require.Equal(t, http.StatusCreated, status("POST", user, `{"newPassword": true}`))
	const own = httpapi.ConsolePath + "api/v1/users/ada"
	require.Equal(t, http.StatusPreconditionFailed, status("POST", own, `{"rules": ["-acl"]}`), "ada is the only administrator")
	require.Equal(t, http.StatusPreconditionFailed, status("DELETE", own, ""))

	k.setUser("ada", "~a/*", "+get")
	require.Equal(t, http.StatusForbidden, status("PUT", key, "x"), "permission changes apply to open sessions")
	now = now.Add(httpapi.SessionIdleTimeout + time.Second)
	require.Equal(t, http.StatusUnauthorized, status("GET", key, ""), "the session expires after an idle hour")
	require.Equal(t, http.StatusOK, status("POST", session, `{"user":"ada","password":"ada"}`))
	require.Equal(t, http.StatusNoContent, status("DELETE", session, ""))
	require.Equal(t, http.StatusUnauthorized, status("GET", key, ""))
}
