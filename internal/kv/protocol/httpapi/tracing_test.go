package httpapi_test

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// TestTraceRecordsLeaderButNoUserData also checks that the spans belong to the client's trace.
func TestTraceRecordsLeaderButNoUserData(t *testing.T) {
	t.Parallel()
	nodes, spans := startCluster(t, 2, 1, 2), tracetest.NewSpanRecorder()
	placement, _ := nodes[0].Node.Placement()
	leader := placement.Map.Member(placement.Leaders[0].Leader.Node).Name
	tracer := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("")
	for i, s := range nodes {
		server := httptest.NewServer(httpapi.NewMetrics().Measure(httpapi.Trace(tracer, httpapi.NewAPIServer(s.Node, nil).Handler)))
		t.Cleanup(server.Close)
		s.api = server.Listener.Addr().String()
		reply, _ := s.http("PUT", "/v1/keys/secret-key?ttl=60", "secret-value",
			"traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
		require.Less(t, reply.StatusCode, 300)
		s.http("GET", "/v1/keys/secret-none", "")
		require.Eventually(t, func() bool { return len(spans.Ended()) == 4*(i+1) }, 30*time.Second, time.Millisecond,
			"a call and its command, twice")
		for _, span := range spans.Ended() {
			require.NotContains(t, fmt.Sprint(span.Name(), span.Attributes(), span.Events(), span.Status(), span.Links()), "secret")
		}
		command, call := spans.Ended()[4*i], spans.Ended()[4*i+1]
		require.Equal(t, "Put", call.Name())
		require.Equal(t, "0af7651916cd43dd8448eb211c80319c", call.SpanContext().TraceID().String())
		require.Equal(t, call.SpanContext().SpanID(), command.Parent().SpanID())
		require.Len(t, command.Events(), 1)
		require.Contains(t, fmt.Sprint(command.Events()[0].Attributes), leader)
	}
}
