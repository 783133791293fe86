package local

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// webLogin is what one password has opened on the HTTP port of a node.
type webLogin struct {
	t       *testing.T
	ctx     context.Context
	node    string
	browser *http.Client // has the cookie of a console session
	streams []io.Reader
}

// logInOverHTTP opens a console session with the stream of the Overview page, and a watch of the public API.
func logInOverHTTP(t *testing.T, address, token string) *webLogin {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second) // the Overview's stream ends by itself after a minute
	t.Cleanup(cancel)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	l := &webLogin{t: t, ctx: ctx, node: "http://" + address, browser: &http.Client{Jar: jar}}
	status, _ := l.send("POST", "/console/api/session", fmt.Sprintf(`{"user": "joe", "password": %q}`, token), "")
	require.Equal(t, http.StatusOK, status)
	for path, authorization := range map[string]string{"/console/api/watch": "", "/v1/watch?key=k": "Bearer " + token} {
		status, stream := l.send("GET", path, "", authorization)
		require.Equal(t, http.StatusOK, status, path)
		l.streams = append(l.streams, stream)
	}
	return l
}

func (l *webLogin) send(method, path, body, authorization string) (int, io.Reader) {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.ctx, method, l.node+path, strings.NewReader(body))
	require.NoError(l.t, err)
	request.Header.Set("Authorization", authorization)
	response, err := l.browser.Do(request)
	require.NoError(l.t, err)
	l.t.Cleanup(func() { response.Body.Close() })
	return response.StatusCode, response.Body
}

func (l *webLogin) requireStatus(want int) {
	l.t.Helper()
	status, _ := l.send("GET", "/console/api/v1/keys/k", "", "")
	require.Equal(l.t, want, status)
}

func (l *webLogin) requireStreamsEnd() {
	l.t.Helper()
	for _, stream := range l.streams {
		_, err := io.Copy(io.Discard, stream)
		require.NoError(l.t, err, "the stream is still open")
	}
}

func TestRevocationAndKickEndSessionsAndStreamsOnEveryNode(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "2", "--secure")
	const leaked, kept = "joe.leaked", "joe.kept"
	c.mustKvctl("put", "k", "v")
	c.mustKvctl("acl", "setuser", "joe", "on", ">"+leaked, ">"+kept, "~*", "+@all")
	var withLeaked, withKept []*webLogin
	for _, n := range c.status().Nodes {
		withLeaked = append(withLeaked, logInOverHTTP(t, n.HTTP, leaked))
		withKept = append(withKept, logInOverHTTP(t, n.HTTP, kept))
	}

	c.mustKvctl("acl", "setuser", "joe", "<"+leaked)
	for _, l := range withLeaked {
		l.requireStreamsEnd()
	}
	withLeaked[0].requireStatus(http.StatusUnauthorized)
	c.mustKvctl("acl", "setuser", "joe", ">"+leaked)
	withLeaked[1].requireStatus(http.StatusUnauthorized) // although it sent no request while its password was revoked

	c.mustKvctl("user", "kick", "default")
	for _, l := range withKept {
		l.requireStatus(http.StatusOK)
	}
	require.Equal(t, "4 connections closed\n", c.mustKvctl("user", "kick", "joe"), "a session and a watch on each node")
	for _, l := range withKept {
		l.requireStatus(http.StatusUnauthorized)
		l.requireStreamsEnd()
	}
	logInOverHTTP(t, c.status().Nodes[0].HTTP, kept).requireStatus(http.StatusOK)
	c.stop()
}
