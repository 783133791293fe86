package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// collectMetrics returns a collector's values, keyed by name and labels.
func collectMetrics(t *testing.T, c prometheus.Collector) map[string]float64 {
	registry, found := prometheus.NewPedanticRegistry(), map[string]float64{}
	require.NoError(t, registry.Register(c))
	families, err := registry.Gather()
	require.NoError(t, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := []string{strings.TrimPrefix(f.GetName(), "ringkv_api_")}
			for _, l := range m.GetLabel() {
				name = append(name, l.GetValue())
			}
			found[strings.Join(name, " ")] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	return found
}

// TestMetricsCountCallsInEveryProtocol also checks that a stream that fails after its status was sent counts as an
// error, and that a watch ended by its client does not.
func TestMetricsCountCallsInEveryProtocol(t *testing.T) {
	t.Parallel()
	s, m := startCluster(t, 1, 4, 1)[0], httpapi.NewMetrics()
	server := httptest.NewUnstartedServer(nil)
	server.Config = httpapi.NewAPIServer(s.Node, nil)
	server.Config.Handler = m.Measure(server.Config.Handler)
	server.Start()
	t.Cleanup(server.Close)
	s.api = server.Listener.Addr().String()
	s.kv = kvv1connect.NewKVClient(http.DefaultClient, s.url(""))

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.http("PUT", "/v1/keys/k", "v")
	s.http("GET", "/v1/keys/nosuch", "")
	s.http("BREW", "/v1/coffee", "")
	s.http("GET", "/v1/keys?limit=-1", "")
	_, err := s.kv.Get(ctx, get("k"))
	require.NoError(t, err)
	_, err = s.kv.Put(ctx, with(put("k", "w"), func(r *kvv1.PutRequest) { r.IfAbsent = true }))
	require.Error(t, err)
	require.Error(t, firstStreamError(s.kv.Watch(ctx, &kvv1.WatchRequest{})))
	require.Error(t, firstStreamError(kvv1connect.NewKVClient(http.DefaultClient, s.url(""), connect.WithGRPCWeb()).
		Watch(ctx, &kvv1.WatchRequest{})))
	conn, err := grpc.NewClient(s.api, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	require.Error(t, conn.Invoke(ctx, "/kv.v1.KV/Get", get("nosuch"), &kvv1.GetResponse{}))
	stream, err := s.kv.Watch(ctx, watchKey("k"))
	require.NoError(t, err)
	require.True(t, stream.Receive(), "%v", stream.Err())

	require.Equal(t, 1.0, collectMetrics(t, m)["calls_open Watch connect"])
	cancel()
	want := map[string]float64{
		"call_seconds Put http": 1, "call_seconds Get http": 1, "call_seconds other http": 1, "call_seconds Scan http": 1,
		"call_seconds Get connect": 1, "call_seconds Put connect": 1, "call_seconds Get grpc": 1,
		"call_errors_total Get not_found http": 1, "call_errors_total other not_found http": 1, "call_errors_total Scan invalid_argument http": 1,
		"call_errors_total Put failed_precondition connect": 1, "call_errors_total Get not_found grpc": 1,
		"call_errors_total Watch invalid_argument connect": 1, "call_errors_total Watch invalid_argument grpc-web": 1,
		"calls_open Put http": 0, "calls_open Get http": 0, "calls_open other http": 0, "calls_open Scan http": 0, "calls_open Get connect": 0,
		"calls_open Put connect": 0, "calls_open Get grpc": 0, "calls_open Watch connect": 0, "calls_open Watch grpc-web": 0,
	}
	require.EventuallyWithT(t, func(c *assert.CollectT) { assert.Equal(c, want, collectMetrics(t, m)) }, 30*time.Second, time.Millisecond)
}
