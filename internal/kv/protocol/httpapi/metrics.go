package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Metrics is a prometheus.Collector for a node's HTTP and gRPC calls.
type Metrics struct {
	open     *prometheus.GaugeVec
	duration *prometheus.HistogramVec
	errors   *prometheus.CounterVec
}

// NewMetrics returns a new set of API metrics.
func NewMetrics() *Metrics {
	call := []string{"protocol", "call"}
	return &Metrics{
		open: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "ringkv_api_calls_open", Help: "HTTP and gRPC calls in progress. For Watch, this is the number of open watches.",
		}, call),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "ringkv_api_call_seconds", Help: "Duration of HTTP and gRPC calls, excluding Watch.",
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}, call),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringkv_api_call_errors_total", Help: "HTTP and gRPC calls that returned an error, by code. not_found includes reads " +
				"of missing keys.",
		}, append(call, "code")),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	m.open.Describe(out)
	m.duration.Describe(out)
	m.errors.Describe(out)
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.open.Collect(out)
	m.duration.Collect(out)
	m.errors.Collect(out)
}

// watchCall is the name of the only call with unbounded duration.
const watchCall = "Watch"

// Measure wraps the handler of NewAPIServer to record metrics for each call.
func (m *Metrics) Measure(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		protocol, call := callOf(r)
		start, out := time.Now(), &outcome{ResponseWriter: w}
		open := m.open.WithLabelValues(protocol, call)
		open.Inc()
		completed := false
		defer func() {
			open.Dec()
			if call != watchCall {
				m.duration.WithLabelValues(protocol, call).Observe(time.Since(start).Seconds())
			}
			code := out.failure()
			switch gone := r.Context().Err() != nil; {
			case gone && call == watchCall:
				return // the normal end of a watch
			case gone:
				code = connect.CodeCanceled
			case !completed && code == 0:
				code = connect.CodeUnavailable // the handler aborted the response with a panic
			}
			if code != 0 {
				m.errors.WithLabelValues(protocol, call, code.String()).Inc()
			}
		}()
		api.ServeHTTP(out, r.WithContext(context.WithValue(r.Context(), outcomeKey{}, out)))
		completed = true
	})
}

// callOf returns low-cardinality labels for a request: its protocol, and the service method that it calls or is
// equivalent to.
func callOf(r *http.Request) (protocol, call string) {
	if rpc, name := rpcOf(r); rpc != nil {
		protocol, form := "connect", r.Header.Get("Content-Type")
		switch {
		case strings.HasPrefix(form, "application/grpc-web"):
			protocol = "grpc-web"
		case strings.HasPrefix(form, "application/grpc"):
			protocol = "grpc"
		}
		if rpc.Methods().ByName(protoreflect.Name(name)) != nil {
			return protocol, name
		}
		return protocol, "other"
	}
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, keysPath+"/") && r.Method == http.MethodPost && r.URL.Query().Has("ttl"):
		return "http", "Expire"
	case strings.HasPrefix(path, keysPath+"/"):
		return "http", callOn(r.Method, "Get", "Put", "Delete", "Increment")
	case strings.HasPrefix(path, elementsPath+"/"):
		return "http", callOn(r.Method, "GetElements", "PutElements", "DeleteElements", "PutElements")
	case strings.HasPrefix(path, documentsPath+"/") && r.Method == http.MethodPatch:
		return "http", "PutDocument"
	case strings.HasPrefix(path, documentsPath+"/"):
		return "http", callOn(r.Method, "GetDocument", "PutDocument", "DeleteDocument", "other")
	case strings.HasPrefix(path, indexesResource+"/") && strings.HasSuffix(path, "/aggregate") && r.Method == http.MethodPost:
		return "http", "Aggregate"
	case strings.HasPrefix(path, indexesResource+"/"):
		return "http", callOn(r.Method, "GetIndex", "CreateIndex", "DropIndex", "Search")
	case strings.HasPrefix(path, historyPath):
		return "http", "Past"
	default:
		if strings.HasPrefix(path, usersResource+"/") {
			path = usersResource
		}
		if call, known := map[string]string{
			keysPath: "Scan", "/v1/watch": watchCall, "/v1/size": "Size", "/v1/cluster": "Cluster", usersResource: "Users",
			backupsResource: "Backups", indexesResource: "ListIndexes",
			restoreResource: "Restore", functionsResource: "Functions", memoryUsageResource: "MemoryUsage",
		}[path]; known {
			return "http", call
		}
		return "http", "other"
	}
}

func callOn(method, get, put, del, post string) string {
	if call, known := map[string]string{
		http.MethodGet: get, http.MethodHead: get, http.MethodPut: put, http.MethodDelete: del, http.MethodPost: post,
	}[method]; known {
		return call
	}
	return "other"
}

// outcome is a ResponseWriter that records how a call ended.
type outcome struct {
	http.ResponseWriter
	status int
	code   connect.Code // returned by the KV service; 0 on success or if it was not called
}

type outcomeKey struct{}

// WriteHeader implements http.ResponseWriter.
func (o *outcome) WriteHeader(status int) {
	o.status = status
	o.ResponseWriter.WriteHeader(status)
}

// Flush implements http.Flusher, which Connect requires.
func (o *outcome) Flush() { _ = http.NewResponseController(o.ResponseWriter).Flush() }

// Unwrap is for http.ResponseController.
func (o *outcome) Unwrap() http.ResponseWriter { return o.ResponseWriter }

// failure returns the code of the error with which the call ended, or 0.
func (o *outcome) failure() connect.Code {
	if o.code != 0 {
		return o.code
	}
	// A gRPC request that could not be read never reached the service, and its status is 200.
	for _, name := range []string{"Grpc-Status", http.TrailerPrefix + "Grpc-Status"} {
		if code, err := strconv.ParseUint(o.Header().Get(name), 10, 32); err == nil && code > 0 {
			return connect.Code(code)
		}
	}
	if o.status < http.StatusBadRequest {
		return 0
	}
	if o.status == http.StatusNotFound {
		return connect.CodeNotFound // two codes have this status
	}
	for code, status := range statuses {
		if status == o.status {
			return code
		}
	}
	return connect.CodeInternal
}

// outcomeInterceptor records the errors that the KV service returns. The HTTP status is not enough, because a stream
// can fail long after its status was sent.
type outcomeInterceptor struct{}

func recordOutcome(ctx context.Context, err error) {
	if o, ok := ctx.Value(outcomeKey{}).(*outcome); ok && err != nil {
		o.code = connect.CodeOf(err)
	}
}

// WrapUnary implements connect.Interceptor.
func (outcomeInterceptor) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		response, err := next(ctx, r)
		recordOutcome(ctx, err)
		return response, err
	}
}

// WrapStreamingHandler implements connect.Interceptor.
func (outcomeInterceptor) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, c connect.StreamingHandlerConn) error {
		err := next(ctx, c)
		recordOutcome(ctx, err)
		return err
	}
}

// WrapStreamingClient implements connect.Interceptor.
func (outcomeInterceptor) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}
