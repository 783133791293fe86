package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// expect sends a request of the form "METHOD path body", with a path below /v1/, and checks the status and a part of the response.
func (n *testNode) expect(request string, status int, part string, headers ...string) responseHead {
	n.t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	head, response := n.http(method, "/v1/"+path, body, headers...)
	assert.Equal(n.t, status, head.StatusCode, "%.300s: %.300s", request, response)
	assert.Contains(n.t, response, part, "%.300s", request)
	return head
}

// onEachLayout runs a test on one partition, and on many that are spread over two nodes.
func onEachLayout(t *testing.T, test func(*testing.T, *testNode)) {
	for nodes, partitions := range map[int]int{1: 1, 2: 8} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			t.Parallel()
			test(t, startCluster(t, nodes, partitions, 1)[0])
		})
	}
}

func TestDocumentsAtPaths(t *testing.T) {
	t.Parallel()
	onEachLayout(t, func(t *testing.T, s *testNode) {
		has := func(path, want string) {
			t.Helper()
			_, body := s.http("GET", "/v1/documents/"+path, "")
			require.Equal(t, want, body, path)
		}
		s.expect(`PUT documents/a/b {"n": 1.50, "list": [1, 2], "o": {"x": null}}`, 201, "etag")
		has("a/b?path=$.n", "1.50")
		has("a/b?path=o.x", "null")
		has("a/b?path=$.list[:1]", "[1]")
		has("a/b?path=$..none", "[]")
		s.expect(`PUT documents/a/b?path=$.o.y "new"`, 200, "etag")
		s.expect(`PATCH documents/a/b {"n":null,"o":{"x":true}}`, 200, "etag")
		s.expect(`DELETE documents/a/b?path=$.list[*]`, 200, `"deleted":2`)

		s.expect(`GET documents/a/b?path=$.n`, 404, "PATH_NOT_FOUND")
		s.expect(`PUT documents/a/b?path=$.no.parent 1`, 404, "PATH_NOT_FOUND")
		s.expect(`GET documents/a/b?db=3`, 404, "KEY_NOT_FOUND")
		s.expect(`PUT documents/none?path=$.n 1`, 404, "KEY_NOT_FOUND")
		s.expect(`PUT documents/a/b {"n"`, 400, "invalid JSON")
		s.expect("PUT documents/a/b \"\xff\"", 400, "invalid JSON")
		s.expect(`GET documents/a/b?path=$[`, 400, "path")
		s.expect(`DELETE documents/a/b?path=`, 400, "path is empty")
		s.expect(`PATCH documents/a/b []`, 400, "RFC 6902", "Content-Type: application/json-patch+json")
		has("a/b", `{"list":[],"o":{"x":true,"y":"new"}}`)
		s.expect(`DELETE documents/a/b`, 200, `{"deleted":1,"version":"0"}`)
		s.expect(`DELETE documents/a/b`, 200, `"deleted":0`)

		s.expect(`PUT keys/string {}`, 201, "etag", "Content-Type: application/json")
		for _, method := range []string{"GET", "PUT", "PATCH", "DELETE"} {
			s.expect(method+" documents/string {}", 412, "the key holds a string")
		}

		large := "[" + strings.Repeat(`{"n":1},`, 50_000) + `{"last":2}]`
		s.expect("PUT documents/?key=..&db=3 "+large, 201, "etag")
		has("?key=..&db=3", large)
		has("?key=..&db=3&path=$..last", "[2]")
		long := `"` + strings.Repeat("x", 40) + `"`
		s.expect("PUT documents/?key=..&db=3&path=$..n "+long, 200, "etag", "Idempotency-Key: grow")
		has("?key=..&db=3&path=$[-2].n", long)
	})
}

func TestDocumentConditionsExpiryAndRetries(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.expect(`PATCH documents/d {}`, 412, "no such key", "If-Match: *")
	first := s.expect(`PUT documents/d?ttl=1h [1,2,3]`, 201, "etag", "If-None-Match: *").Header.Get("ETag")
	s.expect(`PUT documents/d 1`, 412, "CONDITION_NOT_MET", "If-None-Match: *")
	s.expect(`PUT documents/d 1`, 400, "one version", "If-Match: 1, 2")
	expires := s.expect(`GET documents/d`, 304, "", "If-None-Match: "+first).Header.Get(httpapi.ExpireHeader)
	require.NotEmpty(t, expires)
	s.expect(`PUT documents/d [4,5,6]`, 200, "etag", "If-Match: "+first)
	s.expect(`DELETE documents/d`, 412, "CONDITION_NOT_MET", "If-Match: "+first)
	s.expect(`PUT documents/d?path=$.a.b&ttl=5h 1`, 404, "PATH_NOT_FOUND")

	for range 2 {
		s.expect(`DELETE documents/d?path=$[0]`, 200, `"deleted":1`, "Idempotency-Key: once")
	}
	s.expect(`DELETE documents/d?path=$[1]`, 422, "KEY_REUSED", "Idempotency-Key: once")
	require.Equal(t, expires, s.expect(`GET documents/d`, 200, "[5,6]").Header.Get(httpapi.ExpireHeader))
}
