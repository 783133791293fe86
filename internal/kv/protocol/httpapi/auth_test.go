package httpapi_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// userBackend is a node whose users are controlled by the test.
type userBackend struct {
	*node.Node
	t         *testing.T
	users     atomic.Pointer[access.Users]
	listeners []func(*access.Users)
	audit     *access.Audit
}

func (b *userBackend) Users() *access.Users          { return b.users.Load() }
func (b *userBackend) OnUsers(f func(*access.Users)) { b.listeners = append(b.listeners, f) }

func (b *userBackend) ChangeUsers(_ context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	next, err := b.Users().Apply(c)
	if err != nil {
		return nil, err
	}
	// Round-trip through the encoding, as on other nodes, so that nothing is shared with the old user list.
	if next, err = access.Decode(next.Encode()); err != nil {
		return nil, err
	}
	b.users.Store(next)
	for _, f := range b.listeners {
		f(next)
	}
	return next.Status(), nil
}

// setUser creates an enabled user with the given rules, whose password is its name.
func (b *userBackend) setUser(name string, rules ...string) {
	b.t.Helper()
	_, err := b.ChangeUsers(b.t.Context(), cluster.ChangeUsers{
		Set: []cluster.SetUser{{Name: name, Rules: append([]string{"reset", "on", ">" + name}, rules...)}},
	})
	require.NoError(b.t, err)
}

// startWithUsers starts a node that supports users and initially requires no login.
func startWithUsers(t *testing.T) (*testNode, *userBackend) {
	s := startCluster(t, 1, 4, 1)[0]
	k := &userBackend{Node: s.Node, t: t, audit: access.NewAudit(slog.New(slog.DiscardHandler))}
	k.users.Store(access.Open())
	server := httptest.NewUnstartedServer(nil)
	server.Config = httpapi.NewAPIServer(k, k.audit)
	server.Start()
	t.Cleanup(server.Close)
	s.api = server.Listener.Addr().String()
	s.kv = kvv1connect.NewKVClient(http.DefaultClient, s.url(""))
	return s, k
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// withAuth returns a context whose calls send the given Authorization header.
func withAuth(ctx context.Context, authorization string) context.Context {
	ctx, info := connect.NewClientContext(ctx)
	if authorization != "" {
		info.RequestHeader().Set("Authorization", authorization)
	}
	return ctx
}

// firstStreamError returns the error from opening a stream or receiving its first message.
func firstStreamError[T any](stream *connect.ServerStreamForClient[T], err error) error {
	if err == nil && !stream.Receive() {
		err = stream.Err()
	}
	return err
}

func batchOf(ops ...*kvv1.Operation) *kvv1.BatchRequest { return &kvv1.BatchRequest{Operations: ops} }

func putOpOf(key, value string) *kvv1.Operation {
	return &kvv1.Operation{Operation: &kvv1.Operation_Put{Put: put(key, value)}}
}

// TestPermissionsApplyToEveryCallAndProtocol checks each call as each user over REST, Connect, gRPC and gRPC-Web. It
// fails if a service method is missing from the table.
func TestPermissionsApplyToEveryCallAndProtocol(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("all", "~*", "+@all")
	k.setUser("reader", "%R~app:*", "+get", "+scan", "+dbsize", "+cluster|slots", "+hgetall")
	k.setUser("writer", "~app:*", "+set", "+del", "+incrby", "+hset", "+hdel", "+hincrby")
	k.setUser("other", "~other:*", "+@all")
	k.setUser("off", "~*", "+@all", "off")
	k.setUser("default", "~*", "+@all")
	callers := []struct{ name, authorization string }{
		{"all", basic("all", "all")}, {"reader", basic("reader", "reader")}, {"writer", basic("writer", "writer")},
		{"other", basic("other", "other")},
		{"nobody", ""}, {"scheme", "Digest x"}, {"wrong", basic("all", "x")}, {"off", basic("off", "off")}, {"unknown", basic("unknown", "x")},
	}
	calls := map[string]struct {
		call func(kvv1connect.KVClient, context.Context) error
		rest string // the equivalent REST request, if any
		may  string // which of the first four callers are permitted
	}{
		"Get": {
			func(kv kvv1connect.KVClient, ctx context.Context) error { return second(kv.Get(ctx, get("app:k"))) },
			"GET /v1/keys/app:k", "all reader",
		},
		"Put": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.Put(ctx, put("app:k", "v")))
		}, "PUT /v1/keys/app:k", "all writer"},
		"Delete": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.Delete(ctx, &kvv1.DeleteRequest{Key: []byte("app:none")}))
		}, "DELETE /v1/keys/app:none", "all writer"},
		"Increment": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.Increment(ctx, &kvv1.IncrementRequest{Key: []byte("app:n")}))
		}, "POST /v1/keys/app:n?add=1", "all writer"},
		"GetElements": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.GetElements(ctx, &kvv1.GetElementsRequest{Key: []byte("app:h")}))
		}, "GET /v1/elements/app:h", "all reader"},
		"PutElements": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.PutElements(ctx, putElements("app:h", kvv1.Type_TYPE_HASH, names("field")...)))
		}, "", "all writer"},
		"DeleteElements": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.DeleteElements(ctx, &kvv1.DeleteElementsRequest{Key: []byte("app:h"), Names: [][]byte{[]byte("none")}}))
		}, "DELETE /v1/elements/app:h?name=none", "all writer"},
		"IncrementElement": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			by := &kvv1.IncrementElementRequest_Delta{Delta: 1}
			return second(kv.IncrementElement(ctx, &kvv1.IncrementElementRequest{Key: []byte("app:h"), Name: []byte("n"), By: by}))
		}, "POST /v1/elements/app:h?name=n&add=1", "all writer"},
		"Batch": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.Batch(ctx, batchOf(putOpOf("app:b", "1"))))
		}, "", "all writer"},
		"Scan": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return firstStreamError(kv.Scan(ctx, &kvv1.ScanRequest{}))
		}, "GET /v1/keys", "all reader other"},
		"Dump": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return firstStreamError(kv.Dump(ctx, &kvv1.DumpRequest{}))
		}, "GET /v1/keys?values=true", "all reader other"},
		"Watch": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return firstStreamError(kv.Watch(ctx, watchKey("app:k")))
		}, "", "all reader"},
		"Size": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.Size(ctx, &kvv1.SizeRequest{}))
		}, "GET /v1/size", "all reader other"},
		"Cluster": {func(kv kvv1connect.KVClient, ctx context.Context) error {
			return second(kv.Cluster(ctx, &kvv1.ClusterRequest{}))
		}, "GET /v1/cluster", "all reader other"},
	}
	methods := kvv1.File_kv_v1_kv_proto.Services().ByName("KV").Methods()
	for i := range methods.Len() {
		require.Contains(t, calls, string(methods.Get(i).Name()), "every method needs a permission test")
	}

	h2c := &http.Transport{Protocols: new(http.Protocols)}
	h2c.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(h2c.CloseIdleConnections)
	forms := map[string][]connect.ClientOption{
		"Connect": nil, "Connect with JSON": {connect.WithProtoJSON()}, "gRPC": {connect.WithGRPC()}, "gRPC-Web": {connect.WithGRPCWeb()},
	}
	_, err := s.kv.Put(withAuth(t.Context(), callers[0].authorization), put("app:k", "v"))
	require.NoError(t, err)
	require.NoError(t, calls["PutElements"].call(s.kv, withAuth(t.Context(), callers[0].authorization)))
	for name, c := range calls {
		for i, client := range callers {
			code, reason, status := connect.Code(0), kvv1.Reason_REASON_UNSPECIFIED, http.StatusOK
			switch {
			case i >= 4:
				code, reason, status = connect.CodeUnauthenticated, kvv1.Reason_REASON_WRONGPASS, http.StatusUnauthorized
				if client.name == "nobody" || client.name == "scheme" {
					reason = kvv1.Reason_REASON_NOAUTH
				} else if name != "Get" {
					continue // repeated failures would be throttled
				}
			case !strings.Contains(c.may, client.name):
				code, reason, status = connect.CodePermissionDenied, kvv1.Reason_REASON_NOPERM, http.StatusForbidden
			}
			for form, options := range forms {
				if reason == kvv1.Reason_REASON_WRONGPASS && form != "gRPC" {
					continue
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				err := c.call(kvv1connect.NewKVClient(&http.Client{Transport: h2c}, s.url(""), options...), withAuth(ctx, client.authorization))
				cancel()
				what := fmt.Sprintf("%s by %s with %s: %v", name, client.name, form, err)
				if code == 0 {
					require.NoError(t, err, what)
					continue
				}
				require.Equal(t, code, connect.CodeOf(err), what)
				require.Equal(t, reason, requireFailure(t, err, code, reason).Reason, what)
				require.NotContains(t, err.Error(), "app:", what)
			}
			if method, path, ok := strings.Cut(c.rest, " "); ok && client.name != "off" && client.name != "unknown" {
				resp, body := s.http(method, path, "", "Authorization: "+client.authorization)
				if resp.StatusCode == http.StatusCreated {
					resp.StatusCode = http.StatusOK
				}
				require.Equal(t, status, resp.StatusCode, "%s by %s: %s", c.rest, client.name, body)
				require.Equal(t, status == http.StatusUnauthorized, resp.Header.Get("WWW-Authenticate") != "")
				if status != http.StatusOK {
					require.Contains(t, body, `"reason":"`+strings.TrimPrefix(reason.String(), "REASON_")+`"`)
				}
			}
		}
	}
	resp, _ := s.http("GET", "/openapi.yaml", "")
	require.Equal(t, http.StatusOK, resp.StatusCode, "this response reveals no data")
}

// TestOpenClusterAcceptsAnyCredentials checks that invalid credentials are ignored while the cluster is open.
func TestOpenClusterAcceptsAnyCredentials(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	for _, revision := range []int{0, 1} {
		for _, authorization := range []string{"", "nonsense", "Basic x", basic("default", "x"), basic("joe", "x"), "Bearer a.b.c"} {
			resp, body := s.http("PUT", "/v1/keys/k", "v", "Authorization: "+authorization)
			require.Less(t, resp.StatusCode, 300, "%d %q: %s", revision, authorization, body)
		}
		k.setUser("joe", "~joe:*", "+@all")
	}
	resp, _ := s.http("PUT", "/v1/keys/k", "v", "Authorization: "+basic("joe", "joe"))
	require.Equal(t, http.StatusForbidden, resp.StatusCode, "an authenticated client has its own permissions")

	_, err := k.ChangeUsers(t.Context(), cluster.ChangeUsers{Mode: cluster.AccessOptional})
	require.NoError(t, err)
	resp, _ = s.http("PUT", "/v1/keys/k", "v")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	resp, _ = s.http("PUT", "/v1/keys/k", "v", "Authorization: "+basic("joe", "x"))
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "Optional verifies credentials that are sent")
}

// TestNodeWithoutUserListIsUnavailable checks that such a node does not tell clients that their passwords are wrong,
// although it cannot verify any.
func TestNodeWithoutUserListIsUnavailable(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.users.Store(access.Closed())
	for _, authorization := range []string{"", basic("default", "x")} {
		_, err := s.kv.Get(withAuth(t.Context(), authorization), get("k"))
		requireFailure(t, err, connect.CodeUnavailable, kvv1.Reason_REASON_NOT_EXECUTED)
	}
}

func TestTokenAndPasswordOnlyLogin(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	token := access.NewToken("a.user")
	k.setUser("a.user", "~*", "+@all", ">"+token)
	k.setUser("default", "~*", "+@all")
	for authorization, status := range map[string]int{
		"Bearer " + token: 200, "bearer  " + token: 200, basic("a.user", token): 200, basic("", "default"): 200,
		"Bearer a.user": 401, "Bearer x" + token: 401, "Bearer": 401, "Bearer " + token + "x": 401,
	} {
		resp, body := s.http("GET", "/v1/size", "", "Authorization: "+authorization)
		require.Equal(t, status, resp.StatusCode, "%s: %s", authorization, body)
	}
}

// TestUnauthorizedRequestRejectedBeforeBody sends only the headers and expects a response.
func TestUnauthorizedRequestRejectedBeforeBody(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("default", "~*", "+@all")
	k.setUser("joe", "~joe:*", "+@all")
	for authorization, status := range map[string]int{"": 401, basic("joe", "joe"): 403} {
		conn, err := net.Dial("tcp", s.api)
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err = fmt.Fprintf(conn, "PUT /v1/keys/k HTTP/1.1\r\nHost: x\r\nAuthorization: %s\r\nContent-Length: 1000000\r\n\r\n", authorization)
		require.NoError(t, err)
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		resp.Body.Close()
		require.Equal(t, status, resp.StatusCode)
	}
}

// TestFailedLoginsAreThrottled also checks that failures are counted in the node's shared audit log.
func TestFailedLoginsAreThrottled(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("default", "~*", "+@all")
	k.setUser("joe", "~joe:*", "+@all")
	start := time.Now()
	for range 7 {
		resp, _ := s.http("GET", "/v1/size", "", "Authorization: "+basic("default", "x"))
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	}
	require.GreaterOrEqual(t, time.Since(start), 300*time.Millisecond, "0.1 s and 0.2 s")
	s.http("GET", "/v1/size", "", "Authorization: "+basic("default", "default"))
	s.http("GET", "/v1/keys/k", "", "Authorization: "+basic("joe", "joe"))
	s.http("GET", "/v1/size", "")
	logins, denied := k.audit.Counts()
	require.Equal(t, map[access.Login]uint64{
		{User: "default", Result: "failed"}: 7, {User: "default", Result: "ok"}: 1, {User: "joe", Result: "ok"}: 1,
	}, logins)
	require.Equal(t, map[access.Reason]uint64{access.ReasonAuth: 7, access.ReasonKey: 1, "login": 1}, denied)
}

func TestPartlyUnauthorizedBatchExecutesNothing(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("default", "~*", "+@all")
	k.setUser("joe", "~joe:*", "%W~drop:*", "+@all")
	ctx, all := withAuth(t.Context(), basic("joe", "joe")), withAuth(t.Context(), basic("default", "default"))
	_, err := s.kv.Batch(ctx, batchOf(putOpOf("joe:1", "x"), putOpOf("joe:2", "x"), putOpOf("k", "x")))
	requireFailure(t, err, connect.CodePermissionDenied, kvv1.Reason_REASON_NOPERM)
	size, err := s.kv.Size(all, &kvv1.SizeRequest{})
	require.NoError(t, err)
	require.Zero(t, size.Keys)

	// Returning the previous value requires read permission, and conditions must not reveal whether a key exists.
	_, err = s.kv.Put(ctx, put("drop:1", "x"))
	require.NoError(t, err)
	_, err = s.kv.Put(ctx, with(put("drop:1", "x"), func(r *kvv1.PutRequest) { r.ReturnPrevious = true }))
	requireFailure(t, err, connect.CodePermissionDenied, kvv1.Reason_REASON_NOPERM)
	_, err = s.kv.Put(all, put("k", "x"))
	require.NoError(t, err)
	for _, key := range []string{"k", "none"} {
		for _, method := range []string{"PUT", "DELETE"} {
			resp, _ := s.http(method, "/v1/keys/"+key, "", "If-Match: *", "Authorization: "+basic("joe", "joe"))
			require.Equal(t, http.StatusForbidden, resp.StatusCode, "the status must not reveal whether %s exists", key)
		}
	}
}

// TestDumpReturnsOnlyReadableKeys checks that all readable keys and no others are returned, for several page sizes.
func TestDumpReturnsOnlyReadableKeys(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	var ops []*kvv1.Operation
	for i := range 2000 {
		ops = append(ops, putOpOf(fmt.Sprint("secret:", i), "x"))
		if i%100 == 0 {
			ops = append(ops, putOpOf(fmt.Sprint("joe:", i), "x"), putOpOf(fmt.Sprint("drop:", i), "x"))
		}
	}
	_, err := s.kv.Batch(t.Context(), batchOf(ops...))
	require.NoError(t, err)
	k.setUser("default", "~*", "+@all")
	k.setUser("joe", "~joe:*", "%W~drop:*", "+@all")
	ctx := withAuth(t.Context(), basic("joe", "joe"))
	for _, limit := range []uint64{0, 1, 7} {
		seen := map[string]bool{}
		var token []byte
		for again := true; again; again = len(token) > 0 {
			stream, err := s.kv.Dump(ctx, &kvv1.DumpRequest{Limit: limit, PageToken: token})
			require.NoError(t, err)
			n := uint64(0)
			for stream.Receive() {
				for _, item := range stream.Msg().Items {
					require.True(t, strings.HasPrefix(string(item.Key), "joe:"), "%s", item.Key)
					seen[string(item.Key)] = true
					n++
				}
				token = stream.Msg().PageToken
			}
			require.NoError(t, stream.Err())
			require.NoError(t, stream.Close())
			require.True(t, limit == 0 || n <= limit)
		}
		require.Len(t, seen, 20, "limit %d", limit)
	}
}

// TestWatchEndsWhenPermissionsChange also checks that the watch can resume under the new permissions.
func TestWatchEndsWhenPermissionsChange(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	k.setUser("default", "~*", "+@all")
	k.setUser("joe", "~joe:*", "+@all")
	all := withAuth(t.Context(), basic("default", "default"))
	write := func(key string) {
		t.Helper()
		_, err := s.kv.Put(all, put(key, "x"))
		require.NoError(t, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // in case the watch fails to end
	defer cancel()
	watch := func(token []byte) *watcher {
		r := watchPrefix("")
		if token != nil {
			r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token}
		}
		stream, err := s.kv.Watch(withAuth(ctx, basic("joe", "joe")), r)
		require.NoError(t, err)
		t.Cleanup(func() { stream.Close() })
		w := &watcher{t: t, stream: stream}
		w.receive()
		return w
	}
	w := watch(nil)
	write("secret")
	write("joe:1")
	require.Equal(t, "joe:1", string(w.next(1)[0].Item.Key))
	k.setUser("other", "~*", "+@all") // does not affect joe's watch
	write("joe:2")
	require.Equal(t, "joe:2", string(w.next(1)[0].Item.Key))

	_, err := k.ChangeUsers(t.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "joe", Rules: []string{"~jack:*"}}}})
	require.NoError(t, err)
	write("jack:1")
	for w.stream.Receive() {
		require.Empty(t, w.stream.Msg().Events)
	}
	requireFailure(t, w.stream.Err(), connect.CodeUnavailable, kvv1.Reason_REASON_NOT_EXECUTED)
	w = watch(w.token)
	require.Equal(t, "jack:1", string(w.next(1)[0].Item.Key))

	_, err = k.ChangeUsers(t.Context(), cluster.ChangeUsers{Delete: []string{"joe"}})
	require.NoError(t, err)
	write("joe:3")
	for w.stream.Receive() {
		require.Empty(t, w.stream.Msg().Events)
	}
	requireFailure(t, w.stream.Err(), connect.CodeUnauthenticated, kvv1.Reason_REASON_NOAUTH)
}

func TestAPIServerOverTLS(t *testing.T) {
	t.Parallel()
	s, _ := startWithUsers(t)
	certified := httptest.NewTLSServer(http.NotFoundHandler()) // for its certificate
	defer certified.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	own := &tls.Config{Certificates: certified.TLS.Certificates}
	server := httpapi.NewAPIServer(s.Node, nil)
	served := make(chan error, 1)
	go func() {
		served <- server.Serve(httpapi.ListenTLS(l,
			&tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return own, nil }}))
	}()
	for version, force := range map[int]bool{1: false, 2: true} {
		trusting := certified.Client().Transport.(*http.Transport).Clone()
		trusting.Protocols = new(http.Protocols)
		trusting.Protocols.SetHTTP1(!force)
		trusting.Protocols.SetHTTP2(force)
		resp, err := (&http.Client{Transport: trusting}).Get("https://" + l.Addr().String() + "/v1/size")
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, resp.Body)
		require.NoError(t, errors.Join(err, resp.Body.Close()))
		require.Equal(t, http.StatusOK, resp.StatusCode)
		require.Equal(t, version, resp.ProtoMajor)
		trusting.CloseIdleConnections()
	}
	require.NoError(t, server.Close())
	require.ErrorIs(t, <-served, http.ErrServerClosed)
}
