package httpapi_test

import (
	"context"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// serveWithBudget serves a node's API with a budget of 16 MiB, small socket buffers and a short timeout for stalled readers.
func serveWithBudget(t *testing.T, s *testNode) (*httptest.Server, *budget.Budget) {
	b := budget.New(1, func() uint64 { return 1 })
	server := httptest.NewUnstartedServer(httpapi.NewAPIWithPageTimeout(budgetedBackend{s.Node, b}, 50*time.Millisecond))
	server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		_ = c.(*net.TCPConn).SetWriteBuffer(4 << 10)
		return ctx
	}
	server.Start()
	t.Cleanup(server.Close)
	return server, b
}

func TestWatchesStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	server, b := serveWithBudget(t, s)
	kv := kvv1connect.NewKVClient(server.Client(), server.URL)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := kv.Watch(ctx, watchPrefix(""))
	require.NoError(t, err)
	w := &watcher{t: t, stream: stream}
	w.receive()
	require.EqualValues(t, 4*16<<10, b.UsedFor(budget.Watches))

	b.Add(budget.Watches, b.Capacity()/2)
	refused, err := kv.Watch(ctx, watchKey("k"))
	require.NoError(t, err)
	require.False(t, refused.Receive())
	requireFailure(t, refused.Err(), connect.CodeResourceExhausted, kvv1.Reason_REASON_OUT_OF_MEMORY)
	b.Add(budget.Watches, -b.Capacity()/2)

	b.Add(budget.Requests, 2*b.Capacity())
	_, err = s.kv.Put(ctx, put("k", strings.Repeat("v", 8<<10)))
	require.NoError(t, err)
	require.Eventually(t, func() bool { return b.Waiting() == 1 }, time.Minute, time.Millisecond, "the changes should wait for memory")
	b.Add(budget.Requests, -2*b.Capacity())
	require.Len(t, w.next(1)[0].GetItem().GetValue(), 8<<10)

	cancel()
	require.Eventually(t, func() bool { return b.Used() == 0 }, time.Minute, time.Millisecond)
}

func TestStalledReaderIsDisconnectedWhenOthersWait(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	_, err := s.kv.Put(t.Context(), put("large", strings.Repeat("v", 3<<20)))
	require.NoError(t, err)
	_, err = s.kv.Put(t.Context(), put("small", strings.Repeat("v", 200<<10)))
	require.NoError(t, err)
	for name, request := range map[string]string{
		"small page": "GET /v1/keys?prefix=small&values=true HTTP/1.1\r\nHost: kv\r\n\r\n",
		"dump": "POST /kv.v1.KV/Dump HTTP/1.1\r\nHost: kv\r\nContent-Type: application/connect+proto\r\nContent-Length: 5\r\n\r\n" +
			"\x00\x00\x00\x00\x00",
		"watch": "GET /v1/watch?prefix=w HTTP/1.1\r\nHost: kv\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			server, b := serveWithBudget(t, s)
			conn, err := net.Dial("tcp", server.Listener.Addr().String())
			require.NoError(t, err)
			defer conn.Close()
			require.NoError(t, conn.(*net.TCPConn).SetReadBuffer(4<<10))
			_, err = conn.Write([]byte(request))
			require.NoError(t, err)
			_, err = conn.Read(make([]byte, 1)) // the response has started
			require.NoError(t, err)
			for i := range 40 {
				_, err := s.kv.Put(t.Context(), put(fmt.Sprint("w", i), strings.Repeat("v", 8<<10)))
				require.NoError(t, err)
			}
			require.Eventually(t, func() bool { return b.UsedFor(budget.Replies) > 0 }, time.Minute, time.Millisecond)
			require.Never(t, func() bool { return b.Refusals() > 0 }, 150*time.Millisecond, 10*time.Millisecond, "no request waits yet")

			var other budget.Account
			other.Init(b, budget.Replies)
			granted := make(chan error, 1)
			other.Wait(b.Capacity(), func(err error) { granted <- err })
			require.NoError(t, <-granted)
			require.EqualValues(t, 1, b.Refusals())
		})
	}
}
