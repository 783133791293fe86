package httpapi_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func TestElementsAreCountedBeforeTheyAreParsed(t *testing.T) {
	handler := httpapi.NewAPIServer(startCluster(t, 1, 1, 1)[0].Node, nil).Handler
	empty := strings.Repeat("{},", 1<<20) + "{}"
	for _, test := range []struct{ path, kind, body string }{
		{"/v1/elements/k", "application/json", `{"type":"list","elements":[` + empty + `]}`},
		{"/v1/elements/k", "application/json", `{"type":"list","elements":[{"fields":[` + empty + `]}]}`},
		{"/kv.v1.KV/Batch", "application/json", `{"operations":[` + empty + `]}`},
		{"/kv.v1.KV/Batch", "application/json; charset=utf-8", `{"operations":[` + empty + `]}`},
		{"/kv.v1.KV/Batch", "application/proto", strings.Repeat("\x0a\x00", 1<<20)},
		{"/kv.v1.KV/PutElements", "application/proto", "\x1a\x80\x80\x80\x01" + strings.Repeat("\x2a\x00", 1<<20)},
	} {
		request, response := httptest.NewRequest(http.MethodPost, test.path, strings.NewReader(test.body)), httptest.NewRecorder()
		request.Header.Set("Content-Type", test.kind)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		handler.ServeHTTP(response, request)
		runtime.ReadMemStats(&after)
		require.Equal(t, http.StatusBadRequest, response.Code, test.path)
		require.Contains(t, response.Body.String(), "too many operations or elements: the limit is 10000", test.path)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16*len(test.body)), test.path)
	}
}

// A compressor would also take a megabyte that no budget knows of.
func TestResponsesAreNotCompressed(t *testing.T) {
	handler := httpapi.NewAPIServer(startCluster(t, 1, 1, 1)[0].Node, nil).Handler
	request := httptest.NewRequest(http.MethodPost, "/kv.v1.KV/Put", strings.NewReader(`{"key":"aw=="}`))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept-Encoding", "gzip")
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, request)
	require.Equal(t, http.StatusOK, response.Code)
	require.Empty(t, response.Header().Get("Content-Encoding"))
	require.Contains(t, response.Body.String(), `"version"`)
}

// budgetedBackend is a backend with a memory budget of 16 MiB.
type budgetedBackend struct {
	httpapi.Backend
	budget *budget.Budget
}

func (b budgetedBackend) Budget() *budget.Budget { return b.budget }

// onRead is a body that calls a function before each read.
type onRead struct {
	io.Reader
	call func()
}

func (r onRead) Read(p []byte) (int, error) {
	r.call()
	return r.Reader.Read(p)
}

func TestShortElementsAreChargedForTheirParsedForm(t *testing.T) {
	b := budget.New(1, func() uint64 { return 1 })
	handler := httpapi.NewAPIServer(budgetedBackend{startCluster(t, 1, 1, 1)[0].Node, b}, nil).Handler
	const elements = 4000
	body, most := `{"type":"set","elements":[`+strings.Repeat(`{"name":"1"},`, elements)+`{"name":"2"}]}`, int64(0)
	request := httptest.NewRequest(http.MethodPost, "/v1/elements/k", onRead{strings.NewReader(body), func() { most = max(most, b.Used()) }})
	request.ContentLength = int64(len(body))
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, request)
	require.Equal(t, http.StatusOK, response.Code, response.Body)
	require.Greater(t, most, int64(elements*800))
}

func TestBodiesAndRepliesStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 1, 1)[0], context.Background()
	b := budget.New(1, func() uint64 { return 1 })
	server := httptest.NewServer(httpapi.NewAPIServer(budgetedBackend{s.Node, b}, nil).Handler)
	defer server.Close()
	released := func() { require.Eventually(t, func() bool { return b.Used() == 0 }, time.Minute, time.Millisecond) }
	large, tooLarge := put("k", strings.Repeat("v", 3<<20)), put("huge", strings.Repeat("v", 9<<20))

	for _, options := range [][]connect.ClientOption{nil, {connect.WithGRPCWeb()}, {connect.WithSendGzip()}} {
		kv := kvv1connect.NewKVClient(server.Client(), server.URL, options...)
		_, err := kv.Put(ctx, large)
		require.NoError(t, err)
		_, err = kv.Put(ctx, tooLarge)
		requireFailure(t, err, connect.CodeResourceExhausted, kvv1.Reason_REASON_OUT_OF_MEMORY)
		released()
	}
	request := httptest.NewRequest(http.MethodPut, "/v1/keys/k", io.MultiReader(bytes.NewReader(tooLarge.Value)))
	response := httptest.NewRecorder()
	server.Config.Handler.ServeHTTP(response, request) // without a Content-Length
	require.Contains(t, response.Body.String(), "the request needs")

	kv := kvv1connect.NewKVClient(server.Client(), server.URL)
	_, err := s.kv.Put(ctx, tooLarge)
	require.NoError(t, err)
	_, err = kv.Get(ctx, get("huge"))
	requireFailure(t, err, connect.CodeResourceExhausted, kvv1.Reason_REASON_OUT_OF_MEMORY)

	var others budget.Account
	others.Init(b, budget.Replies)
	others.Force(b.Capacity())
	var calls sync.WaitGroup
	calls.Go(func() { assert.NoError(t, second(kv.Put(ctx, large))) })
	calls.Go(func() {
		got, err := kv.Get(ctx, get("k"))
		assert.NoError(t, err)
		assert.Len(t, got.GetItem().GetValue(), 3<<20)
	})
	calls.Go(func() { // dump pages also wait, and an oversized value does not fail the dump
		dump, err := kv.Dump(ctx, &kvv1.DumpRequest{})
		if !assert.NoError(t, err) {
			return
		}
		sizes := map[string]int{}
		for dump.Receive() {
			for _, item := range dump.Msg().GetItems() {
				sizes[string(item.GetKey())] = len(item.GetValue())
			}
		}
		assert.NoError(t, dump.Err())
		assert.Equal(t, map[string]int{"k": 3 << 20, "huge": 9 << 20}, sizes)
	})
	require.Eventually(t, func() bool { return b.Waiting() == 3 }, time.Minute, time.Millisecond)
	others.Close()
	calls.Wait()
	released()
}
