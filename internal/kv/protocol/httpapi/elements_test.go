package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func names(words ...string) (out []*kvv1.Element) {
	for _, w := range words {
		out = append(out, &kvv1.Element{Name: []byte(w)})
	}
	return out
}

func values(words ...string) (out []*kvv1.Element) {
	for _, w := range words {
		out = append(out, &kvv1.Element{Value: []byte(w)})
	}
	return out
}

func putElements(key string, of kvv1.Type, elements ...*kvv1.Element) *kvv1.PutElementsRequest {
	return &kvv1.PutElementsRequest{Key: []byte(key), Type: of, Elements: elements}
}

// TestRESTElements runs a table of requests and compares the responses, ignoring versions.
func TestRESTElements(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 4, 2)
	for i, c := range []struct{ method, path, body, answer string }{
		{"POST", "/cart", `{"type":"hash","elements":[{"name":"apple","value":"3"},{"name":"pear","value":""}]}`, `{"added":2,"length":2}`},
		{
			"POST", "/cart", `{"type":"hash","elements":[{"nameBase64":"/w==","valueBase64":"AP8="},{"name":"pear","value":"1"}]}`,
			`{"added":1,"length":3}`,
		},
		{"POST", "/cart?name=apple&add=-5", "", `{"element":{"name":"apple","value":"-2"}}`},
		{"GET", "/cart?name=apple&name=plum&name=%ff", "",
			`{"key":"cart","type":"hash","length":3,"elements":[{"name":"apple","value":"-2"},{"nameBase64":"/w==","valueBase64":"AP8="}]}`},
		{"DELETE", "/cart?name=apple&name=plum&return=true", "", `{"deleted":1,"elements":[{"name":"apple","value":"-2"}],"length":2}`},
		{"PUT", "/cart", `{"type":"set","elements":[{"name":"x"},{"name":"x"}]}`, `{"added":1,"length":1}`},
		{"GET", "/cart", "", `{"key":"cart","type":"set","length":1,"elements":[{"name":"x"}]}`},
		{"DELETE", "/cart?name=x", "", `{"deleted":1,"length":0}`},
		{"GET", "/cart", "", `{"code":"not_found","reason":"KEY_NOT_FOUND","message":"there is no such key"}`},

		{"POST", "/jobs", `{"type":"list","elements":[{"value":"a"},{"value":"b"},{"value":"c"}]}`, `{"added":3,"length":3}`},
		{"POST", "/jobs?before=0", `{"type":"list","elements":[{"value":"1"},{"value":"2"}]}`, `{"added":2,"length":5}`},
		{"POST", "/jobs?at=-2", `{"type":"list","elements":[{"value":"B"}]}`, `{"added":0,"length":5}`},
		{
			"GET", "/jobs?start=1&limit=3", "",
			`{"key":"jobs","type":"list","length":5,"elements":[{"value":"2"},{"value":"a"},{"value":"B"}],"page":"AQQAAAAAAAAA"}`,
		},
		{"GET", "/jobs?start=1&limit=3&page=AQQAAAAAAAAA", "", `{"key":"jobs","type":"list","length":5,"elements":[{"value":"c"}]}`},
		{"DELETE", "/jobs?start=0&count=2&return=true", "", `{"deleted":2,"elements":[{"value":"1"},{"value":"2"}],"length":3}`},
		{"DELETE", "/jobs?start=-1&return=true", "", `{"deleted":1,"elements":[{"value":"c"}],"length":2}`},

		{
			"POST", "/board", `{"type":"sorted_set","elements":[{"name":"ann","score":2.5},{"name":"bob","score":"-inf"},{"name":"cy","score":7}]}`,
			`{"added":3,"length":3}`,
		},
		{"POST", "/board?name=ann&score=10", "", `{"element":{"name":"ann","score":12.5}}`},
		{
			"GET", "/board?start=-2", "",
			`{"key":"board","type":"sorted_set","length":3,"elements":[{"name":"cy","score":7},{"name":"ann","score":12.5}]}`,
		},
		{"DELETE", "/board?start=0&return=1", "", `{"deleted":1,"elements":[{"name":"bob","score":"-inf"}],"length":2}`},
	} {
		_, body := nodes[i%2].http(c.method, "/v1/elements"+c.path, c.body)
		var reply map[string]any
		require.NoError(t, json.Unmarshal([]byte(body), &reply), body)
		delete(reply, "version")
		delete(reply, "etag")
		short, err := json.Marshal(reply)
		require.NoError(t, err)
		require.JSONEq(t, c.answer, string(short), "%s %s", c.method, c.path)
	}
	nodes[0].http("PUT", "/v1/keys/text", "a string")
	for path, wantText := range map[string]string{
		"GET /v1/keys/jobs":              "the key holds a list: use GetElements, PutElements or /v1/elements/",
		"POST /v1/keys/jobs?add=1":       "the key holds a list",
		"GET /v1/elements/text":          "the key holds a string: use Get, Put or /v1/keys/",
		"GET /v1/elements/jobs?name=a":   "have no names: use start",
		"GET /v1/elements/jobs?start=x":  "use a number",
		"GET /v1/elements/jobs?page=x":   "page",
		"DELETE /v1/elements/jobs":       "set names or start",
		"DELETE /v1/elements/board?from": "use name, start, count, return",
		"POST /v1/elements/jobs":         `expected JSON such as`,
		"PATCH /v1/elements/jobs":        "PUT",
		`POST /v1/elements/jobs {"type":"hash","elements":[{"name":"a"}]}`: "the key holds a list, " +
			"but this operation requires a hash",
		`POST /v1/elements/jobs {"type":"list","elements":[{"name":"a"}]}`:                 "element 0: a list has no names",
		`POST /v1/elements/jobs?at=9 {"type":"list","elements":[{"value":"a"}]}`:           "index is out of range",
		`POST /v1/elements/jobs {"type":"string","elements":[{"value":"a"}]}`:              "use hash, list, set or sorted_set",
		`POST /v1/elements/jobs {"type":"list"}`:                                           "0 elements",
		`POST /v1/elements/new {"type":"sorted_set","elements":[{"score":"nan"}]}`:         "use a number",
		`PUT /v1/elements/new {"type":"list","continued":true,"elements":[{"value":"a"}]}`: "one page of a larger collection",
	} {
		method, rest, _ := strings.Cut(path, " ")
		target, body, _ := strings.Cut(rest, " ")
		resp, reply := nodes[0].http(method, target, body)
		require.GreaterOrEqual(t, resp.StatusCode, 400, path)
		require.Contains(t, reply, wantText, path)
	}
}

// TestSetExpiryOnAnyType also checks that the value is unchanged.
func TestSetExpiryOnAnyType(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	s.http("PUT", "/v1/keys/text", "a string")
	s.http("POST", "/v1/elements/cart?db=3", `{"type":"hash","elements":[{"name":"apple","value":"3"}]}`)
	for _, c := range []struct {
		ttl     string
		expires bool
	}{{"1h", true}, {"90", true}, {httpapi.Never, false}, {httpapi.Never, false}} {
		for _, key := range []string{"text?", "cart?db=3&"} {
			response, reply := s.http("POST", "/v1/keys/"+key+"ttl="+c.ttl, "", `Idempotency-Key: "a"`)
			require.Equal(t, http.StatusNoContent, response.StatusCode, reply)
		}
		response, text := s.http("GET", "/v1/keys/text", "")
		require.Equal(t, "a string", text)
		require.Equal(t, c.expires, response.Header.Get(httpapi.ExpireHeader) != "", c.ttl)
		_, cart := s.http("GET", "/v1/elements/cart?db=3", "")
		require.Contains(t, cart, `"elements":[{"name":"apple","value":"3"}]`)
		require.Equal(t, c.expires, strings.Contains(cart, `"expires"`), c.ttl)

		response, _ = s.http("POST", "/v1/keys/none?ttl="+c.ttl, "")
		require.Equal(t, http.StatusNotFound, response.StatusCode)
	}
}

// TestListDumpAndWatchReportTypes checks that a client that supports only strings never sees a collection as an empty
// string.
func TestListDumpAndWatchReportTypes(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 1, 1)[0], context.Background()
	long := make([]*kvv1.Element, 2500)
	for i := range long {
		long[i] = names(fmt.Sprint("field", i))[0]
		long[i].Value = []byte("v")
	}
	for _, r := range []*kvv1.PutElementsRequest{
		putElements("long", kvv1.Type_TYPE_HASH, long...),
		putElements("list", kvv1.Type_TYPE_LIST, values("a", "", "a")...),
		putElements("set", kvv1.Type_TYPE_SET, names("a")...),
	} {
		_, err := s.kv.PutElements(ctx, r)
		require.NoError(t, err)
	}
	_, err := s.kv.Put(ctx, put("string", "v"))
	require.NoError(t, err)

	_, body := s.http("GET", "/v1/keys", "")
	require.Contains(t, body, `{"key":"set","type":"set","version":`)
	require.Contains(t, body, `{"key":"string","version":`)
	_, body = s.http("GET", "/v1/keys?values=true&prefix=l", "")
	require.Contains(t, body, `{"key":"list","type":"list","elements":[{"value":"a"},{"value":""},{"value":"a"}],"version":`)
	found, keys := 0, map[string]int{}
	for _, line := range strings.Split(strings.TrimSpace(body), "\n") {
		var l httpapi.ItemJSON
		require.NoError(t, json.Unmarshal([]byte(line), &l))
		if keys[*l.Key]++; *l.Key == "long" {
			found += len(l.Elements)
			require.Equal(t, keys["long"] > 1, l.Continued)
		}
	}
	require.Equal(t, len(long), found)
	require.Equal(t, 1, keys["list"])

	stream, err := s.kv.Dump(ctx, &kvv1.DumpRequest{Prefix: []byte("s")})
	require.NoError(t, err)
	for stream.Receive() {
		require.Empty(t, stream.Msg().Items)
	}
	requireFailure(t, stream.Err(), connect.CodeFailedPrecondition, kvv1.Reason_REASON_WRONG_TYPE)

	resp, err := http.Get(s.url("/v1/watch?key=set&after=1"))
	require.NoError(t, err)
	defer resp.Body.Close()
	line := make([]byte, 4096)
	n, err := io.ReadAtLeast(resp.Body, line, 1)
	require.NoError(t, err)
	for !strings.Contains(string(line[:n]), `"kind"`) {
		more, err := resp.Body.Read(line[n:])
		require.NoError(t, err)
		n += more
	}
	require.Contains(t, string(line[:n]), `{"kind":"put","key":"set","type":"set","elements":[{"name":"a"}],"version":`)
}

// TestElementChangesAreIdempotent checks that a retried pop returns the same job.
func TestElementChangesAreIdempotent(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 1, 1)[0], context.Background()
	for range 2 {
		_, err := s.kv.PutElements(ctx, with(putElements("jobs", kvv1.Type_TYPE_LIST, values("a")...), func(r *kvv1.PutElementsRequest) {
			r.IdempotencyKey = "1"
		}))
		require.NoError(t, err)
	}
	take := &kvv1.DeleteElementsRequest{Key: []byte("jobs"), Start: new(int64(0)), ReturnElements: true, IdempotencyKey: "2"}
	for range 2 {
		got, err := s.kv.DeleteElements(ctx, take)
		require.NoError(t, err)
		require.Len(t, got.Elements, 1)
		require.Equal(t, "a", string(got.Elements[0].Value))
		require.Zero(t, got.Length)
	}
	take.ReturnElements = false
	_, err := s.kv.DeleteElements(ctx, take)
	requireFailure(t, err, connect.CodeInvalidArgument, kvv1.Reason_REASON_KEY_REUSED)

	_, err = s.kv.PutElements(ctx, putElements("jobs", kvv1.Type_TYPE_LIST, values(strings.Repeat("x", 100_000))...))
	require.NoError(t, err)
	take.ReturnElements, take.IdempotencyKey = true, "3"
	_, err = s.kv.DeleteElements(ctx, take)
	require.ErrorContains(t, err, "request fewer values")
	take.IdempotencyKey = ""
	got, err := s.kv.DeleteElements(ctx, take)
	require.NoError(t, err)
	require.Len(t, got.Elements[0].Value, 100_000)
}

// TestReadAndDeleteStreamEntries uses XADD to create the entries, which this API cannot.
func TestReadAndDeleteStreamEntries(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	for _, line := range []string{"XADD s 1-1 a 1 b 2", "XADD s 2-0 a 3", "XADD s 3-0 a 4"} {
		c := catalogtest.Call(t, line)
		s.Node.Submit([]*command.Call{c})
		require.NotEqual(t, byte('-'), c.Wait()[0], "%s: %s", line, c.Out.Buf)
	}
	const first, second = `{"name":"1-1","fields":[{"name":"a","value":"1"},{"name":"b","value":"2"}]}`, `{"name":"2-0","fields":[{"name":"a","value":"3"}]}`
	for _, c := range []struct{ method, path, answer string }{
		{"GET", "elements/s?limit=2", `"type":"stream","length":3,"elements":[` + first + `,` + second + `]`},
		{"GET", "elements/s?name=2-0", `"elements":[` + second + `]`},
		{"GET", "keys?values=true", `"elements":[` + first},
		{"DELETE", "elements/s?start=0&return=true", `"deleted":1,"elements":[` + first + `]`},
		{"DELETE", "elements/s?name=3-0", `"deleted":1`},
		{"GET", "elements/s", `"length":1,"elements":[` + second + `]`},
	} {
		_, reply := s.http(c.method, "/v1/"+c.path, "")
		require.Contains(t, reply, c.answer, "%s %s", c.method, c.path)
	}
	_, reply := s.http("POST", "/v1/elements/s", `{"type":"stream","elements":[{"name":"9-0"}]}`)
	require.Contains(t, reply, "specify a hash, list, set or sorted set")
}
