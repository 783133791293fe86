package kvnode

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

func TestTracesGoToCollectorFromEnvironment(t *testing.T) {
	arrived := make(chan *http.Request, 1)
	var sent tracepb.TracesData
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if b, err := io.ReadAll(r.Body); err == nil && proto.Unmarshal(b, &sent) == nil {
			arrived <- r
		}
	}))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL+"/otlp")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "x-team=web%20shop")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "service.name=shop")
	api, end := (&flags{name: "n1"}).traced(http.NotFoundHandler(), slog.New(slog.DiscardHandler))
	httpapi.NewMetrics().Measure(api).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/v1/size", nil))
	require.NoError(t, end(t.Context()))
	r := <-arrived
	require.Equal(t, "/otlp/v1/traces", r.URL.Path)
	require.Equal(t, "web shop", r.Header.Get("X-Team"))
	require.Contains(t, sent.String(), `"shop"`)
	require.Equal(t, "Size", sent.ResourceSpans[0].ScopeSpans[0].Spans[0].Name)
}

func TestInvalidCollectorEndpointIsRejected(t *testing.T) {
	for _, endpoint := range []string{"collector:4318", "grpc://collector:4317", "http://"} {
		_, err := newCollector(endpoint, nil)
		require.ErrorContains(t, err, "--otlp-endpoint is ", endpoint)
	}
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4318")
	t.Setenv("OTEL_SDK_DISABLED", "true")
	c, err := newCollector("", nil)
	require.NoError(t, err)
	require.Nil(t, c)
}
