package httpapi_test

import (
	"bufio"
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/test/need"
)

func TestRESTKeys(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 2)
	s := nodes[0]
	resp, body := s.http("PUT", "/v1/keys/a/b", "hello", "If-None-Match: *")
	require.Equal(t, http.StatusCreated, resp.StatusCode, body)
	etag := resp.Header.Get("ETag")
	require.Regexp(t, `^"[0-9]+"$`, etag)
	version := strings.Trim(etag, `"`)
	require.JSONEq(t, `{"version":"`+version+`","etag":"\"`+version+`\""}`, body)

	resp, body = nodes[1].http("GET", "/v1/keys/a/b", "")
	require.Equal(t, "hello", body)
	require.Equal(t, etag, resp.Header.Get("ETag"))
	resp, _ = nodes[2].http("GET", "/v1/keys/a%2Fb", "", "If-None-Match: "+etag)
	require.Equal(t, http.StatusNotModified, resp.StatusCode)
	for conditions, status := range map[string]int{
		"If-None-Match: *": 304, "If-None-Match: \"0\", W/" + etag: 304, "If-None-Match: \"0\"": 200, "If-None-Match: " + version: 304,
		"If-Match: *": 200, "If-Match: \"a,b\", " + etag: 200, "If-Match: W/" + etag: 412, "If-Match: \"0\"": 412,
	} {
		resp, _ = s.http("GET", "/v1/keys/a/b", "", conditions)
		require.Equal(t, status, resp.StatusCode, conditions)
	}

	resp, body = s.http("PUT", "/v1/keys/a/b", "again", "If-None-Match: *")
	require.Equal(t, http.StatusPreconditionFailed, resp.StatusCode)
	require.Contains(t, body, `"currentVersion":`+version+`,"etag":"\"`+version+`\""`)
	for _, unmet := range []string{"W/" + etag, `"0", "other"`} {
		resp, body = s.http("PUT", "/v1/keys/a/b", "again", "If-Match: "+unmet)
		require.Equal(t, http.StatusPreconditionFailed, resp.StatusCode, "%s: %s", unmet, body)
	}
	resp, body = s.http("PUT", "/v1/keys/a/b", "one of two", `If-Match: "0", `+etag)
	require.Equal(t, http.StatusOK, resp.StatusCode, body)
	etag = resp.Header.Get("ETag")
	resp, body = s.http("PUT", "/v1/keys/a/b", "again", "If-Match: "+etag)
	require.Equal(t, http.StatusOK, resp.StatusCode, body)
	resp, _ = s.http("DELETE", "/v1/keys/a/b", "", "If-Match: "+etag)
	require.Equal(t, http.StatusPreconditionFailed, resp.StatusCode)
	resp, _ = s.http("GET", "/v1/keys/a/b", "")
	_, body = s.http("DELETE", "/v1/keys/a/b", "", "If-Match: "+resp.Header.Get("ETag"))
	require.JSONEq(t, `{"deleted":true}`, body)
	_, body = s.http("DELETE", "/v1/keys/a/b", "")
	require.JSONEq(t, `{"deleted":false}`, body)
	resp, body = s.http("GET", "/v1/keys/a/b", "")
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
	require.Contains(t, body, `"reason":"KEY_NOT_FOUND"`)

	for _, ttl := range []string{"90s", "90"} {
		resp, _ = s.http("PUT", "/v1/keys/t?ttl="+ttl, "x")
		require.Contains(t, []int{http.StatusCreated, http.StatusOK}, resp.StatusCode)
		resp, _ = s.http("GET", "/v1/keys/t", "")
		require.NotEmpty(t, resp.Header.Get(httpapi.ExpireHeader))
	}
	_, body = s.http("POST", "/v1/keys/n?add=5", "")
	require.Contains(t, strings.ReplaceAll(body, " ", ""), `"value":"5"`)
	_, body = s.http("GET", "/v1/size", "")
	require.JSONEq(t, `{"keys":"2"}`, body)
	_, body = s.http("GET", "/v1/cluster", "")
	require.True(t, json.Valid([]byte(body)))
}

// TestIfMatchStarMatchesAnyVersion checks RFC 9110, section 13.1.1.
func TestIfMatchStarMatchesAnyVersion(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 2)
	s := nodes[0]
	for _, method := range []string{"PUT", "DELETE"} {
		resp, body := s.http(method, "/v1/keys/k", "v", "If-Match: *")
		require.Equal(t, http.StatusPreconditionFailed, resp.StatusCode, body)
		require.Contains(t, body, `"reason":"CONDITION_NOT_MET"`)
	}
	resp, body := s.http("GET", "/v1/keys/k", "")
	require.Equal(t, http.StatusNotFound, resp.StatusCode, body)

	resp, body = s.http("PUT", "/v1/keys/k", "one")
	require.Equal(t, http.StatusCreated, resp.StatusCode, body)
	resp, body = s.http("PUT", "/v1/keys/k", "two", "If-Match: *")
	require.Equal(t, http.StatusOK, resp.StatusCode, body)
	_, body = nodes[1].http("GET", "/v1/keys/k", "")
	require.Equal(t, "two", body)

	// Concurrent writers all succeed, because the key always exists.
	var writers sync.WaitGroup
	statuses := make(chan int, 24)
	for i := range 8 {
		writers.Go(func() {
			for range cap(statuses) / 8 {
				resp, _ := nodes[i%len(nodes)].http("PUT", "/v1/keys/k", "many", "If-Match: *")
				statuses <- resp.StatusCode
			}
		})
	}
	writers.Wait()
	close(statuses)
	for status := range statuses {
		require.Equal(t, http.StatusOK, status)
	}

	resp, body = s.http("PUT", "/v1/keys/k", "three", "If-Match: *", "If-None-Match: *")
	require.Equal(t, http.StatusBadRequest, resp.StatusCode, body)
	resp, body = s.http("PUT", "/v1/keys/k", "three", "If-Match: *", "Idempotency-Key: a")
	require.Equal(t, http.StatusBadRequest, resp.StatusCode, body)
	require.Contains(t, body, "must name exactly one version")
	_, body = s.http("DELETE", "/v1/keys/k", "", "If-Match: *")
	require.JSONEq(t, `{"deleted":true}`, body)
}

// TestBinaryKeysInPath covers repeated slashes, dots and invalid UTF-8.
func TestBinaryKeysInPath(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	for _, path := range []string{"a//b", "a/../b", "./x", "%00%ff", "a%20b%3Fc", "%2F", "a+b", "é"} {
		resp, body := s.http("PUT", "/v1/keys/"+path, path)
		require.Equal(t, http.StatusCreated, resp.StatusCode, "%s: %s", path, body)
		_, body = s.http("GET", "/v1/keys/"+path, "")
		require.Equal(t, path, body)
	}
	_, body := s.http("GET", "/v1/keys?values=true", "")
	require.Contains(t, body, `"key":"a//b","value":"a//b"`)
	require.Contains(t, body, `"keyBase64":"AP8="`)
	require.Contains(t, body, `"key":"a b?c"`)
	require.Equal(t, 8, strings.Count(body, "\n"), body)
}

func TestKeyAsQueryParameter(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	for _, key := range []string{".", "..", ""} {
		at := "/v1/keys/?key=" + key
		resp, body := s.http("PUT", at+"&ttl=90s", "of "+key)
		require.Equal(t, http.StatusCreated, resp.StatusCode, body)
		resp, body = s.http("GET", at, "")
		require.Equal(t, "of "+key, body)
		require.NotEmpty(t, resp.Header.Get(httpapi.ExpireHeader))
		resp, _ = s.http("GET", "/v1/elements/?key="+key, "")
		require.Equal(t, http.StatusPreconditionFailed, resp.StatusCode)
		_, body = s.http("DELETE", at, "")
		require.JSONEq(t, `{"deleted":true}`, body)
	}
	resp, _ := s.http("GET", "/v1/keys/", "")
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
	resp, _ = s.http("GET", "/v1/keys/apple?key=pear", "")
	require.Equal(t, http.StatusBadRequest, resp.StatusCode)
}

func TestInvalidRESTRequestErrors(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	for _, c := range []struct {
		method, path string
		header       string
		status       int
		wantText     string
	}{
		{"PUT", "/v1/keys/k?ttl=soon", "", 400, "ttl is"},
		{"PUT", "/v1/keys/k?ttl=-1", "", 400, "millisecond"},
		{"PUT", "/v1/keys/k", "If-Match: abc", 400, "If-Match"},
		{"PUT", "/v1/keys/k", "If-Match: \"1", 400, "If-Match"},
		{"PUT", "/v1/keys/k", "If-None-Match: \"1\"", 400, "If-None-Match"},
		{"DELETE", "/v1/keys/k", "If-None-Match: *", 400, "does not support If-None-Match"},
		{"POST", "/v1/keys/k?add=1", "If-Match: *", 400, "POST does not support If-Match"},
		{"POST", "/v1/keys/k?add=1", "If-None-Match: *", 400, "POST does not support If-Match"},
		{"POST", "/v1/keys/k", "", 400, "?add="},
		{"POST", "/v1/keys/k?ttl=soon", "", 400, "or never"},
		{"POST", "/v1/keys/k?ttl=-1", "", 400, "millisecond"},
		{"POST", "/v1/keys/k?ttl=1&add=1", "", 400, "are mutually exclusive"},
		{"POST", "/v1/keys/k?ttl=1", "If-Match: *", 400, "POST does not support If-Match"},
		{"PATCH", "/v1/keys/k", "", 405, "PUT"},
		{"DELETE", "/v1/size", "", 405, "GET"},
		{"GET", "/v1/keys?limit=x", "", 400, "limit is"},
		{"GET", "/v1/keys?page=x", "", 400, "page is"},
		{"GET", "/v1/keys?page=AAAA", "", 400, "page_token"},
		{"GET", "/v1/keys?values=x", "", 400, "values is"},
		{"GET", "/v1/keys/k?consistency=x", "", 400, "consistency is"},
		{"PUT", "/v1/keys/k?tll=5", "", 400, `has no parameter \"tll\" on this path: use ttl`},
		{"GET", "/v1/keys/k?ttl=5", "", 400, `has no parameter \"ttl\" on this path: use consistency`},
		{"DELETE", "/v1/keys/k?if=1", "", 400, "use db"},
		{"GET", "/v1/keys?prefx=a", "", 400, "use prefix, values"},
		{"GET", "/v1/watch?revision=1", "", 400, "use key, prefix, after"},
		{"GET", "/v1/size?prefix=a", "", 400, "use db"},
		{"PUT", "/v1/keys/k?ttl=5;a", "", 400, "invalid query parameters"},
		{"GET", "/nothing", "", 404, "/v1/keys"},
	} {
		resp, body := s.http(c.method, c.path, "", c.header)
		require.Equal(t, c.status, resp.StatusCode, "%s %s: %s", c.method, c.path, body)
		require.Contains(t, body, c.wantText)
		require.True(t, json.Valid([]byte(body)), body)
	}
	resp, body := s.http("PUT", "/v1/keys/k", strings.Repeat("x", httpapi.MaxValueBytes+1))
	require.Equal(t, 400, resp.StatusCode)
	require.Contains(t, body, "more than")
}

func TestConnectIsJSONOverHTTP(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	resp, body := s.http("POST", "/kv.v1.KV/Put", "\ufeff"+`{"key":"aw==","value":"dg=="}`, "Content-Type: application/json")
	require.Equal(t, http.StatusOK, resp.StatusCode, body)
	resp, body = s.http("POST", "/kv.v1.KV/Get", `{"key":"aw=="}`, "Content-Type: application/json")
	require.Equal(t, http.StatusOK, resp.StatusCode, body)
	require.Contains(t, body, `"value":"dg=="`)
	resp, body = s.http("POST", "/kv.v1.KV/Get", `{"key":1}`, "Content-Type: application/json")
	require.Equal(t, http.StatusBadRequest, resp.StatusCode, body)
}

func TestRESTWatch(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 2)
	nodes[0].http("PUT", "/v1/keys/w/1", "before")
	open := func(query string) *bufio.Scanner {
		resp, err := http.Get(nodes[1].url("/v1/watch?" + query))
		require.NoError(t, err)
		t.Cleanup(func() { resp.Body.Close() })
		require.Equal(t, http.StatusOK, resp.StatusCode)
		return bufio.NewScanner(resp.Body)
	}
	next := func(lines *bufio.Scanner) (line struct{ Kind, Key, Value, Resume string }) {
		require.True(t, lines.Scan(), "%v", lines.Err())
		require.NoError(t, json.Unmarshal(lines.Bytes(), &line))
		return line
	}
	head, _ := nodes[0].http("HEAD", "/v1/watch?prefix=w/", "")
	require.Equal(t, "no", head.Header.Get("X-Accel-Buffering"), "nginx passes changes on as they come")
	lines := open("prefix=w/")
	started := next(lines)
	require.Empty(t, started.Kind)
	nodes[2].http("PUT", "/v1/keys/w/1", "after")
	for _, resumed := range []bool{false, true} {
		if resumed {
			lines = open("prefix=w/&resume=" + started.Resume)
		}
		line := next(lines)
		for line.Kind == "" {
			line = next(lines)
		}
		require.Equal(t, "put w/1 after", line.Kind+" "+line.Key+" "+line.Value)
	}
	for query, wantText := range map[string]string{
		"": "no target", "key=k&prefix=p": "mutually exclusive", "key=k&after=x": "after is", "key=k&resume=%25": "resume is",
	} {
		resp, body := nodes[0].http("GET", "/v1/watch?"+query, "")
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, body)
		require.Contains(t, body, wantText)
	}
}

func TestCurlClient(t *testing.T) {
	t.Parallel()
	curl := need.Program(t, "curl", "curl")
	s := startCluster(t, 1, 2, 1)[0]
	run := func(args ...string) string {
		out, err := exec.Command(curl, append([]string{"--silent", "--show-error", "--fail-with-body"}, args...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	run("-X", "PUT", "--data-binary", "hello", s.url("/v1/keys/from-curl"))
	require.Equal(t, "hello", run(s.url("/v1/keys/from-curl")))
	require.Equal(t, "hello", run("--http2-prior-knowledge", s.url("/v1/keys/from-curl")))
	require.Contains(t, run("-X", "POST", s.url("/v1/keys/n?add=3")), `"3"`)
}
