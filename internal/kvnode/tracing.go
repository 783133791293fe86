package kvnode

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/version"
)

// collector exports spans with OTLP over HTTP. OpenTelemetry's own client would link all of gRPC into the binary.
type collector struct {
	url         string // may contain a password
	redactedURL string
	headers     http.Header
	client      *http.Client
	logger      *slog.Logger
	failing     atomic.Bool
}

var _ otlptrace.Client = (*collector)(nil)

// newCollector returns a client for endpoint or, if that is empty, for the standard OpenTelemetry environment
// variables. It returns nil if tracing is off.
func newCollector(endpoint string, logger *slog.Logger) (*collector, error) {
	from, complete := "--otlp-endpoint", false
	if endpoint == "" {
		from = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
		endpoint = os.Getenv(from)
		complete = endpoint != "" // this variable includes the path
	}
	if endpoint == "" {
		from = "OTEL_EXPORTER_OTLP_ENDPOINT"
		endpoint = os.Getenv(from)
	}
	if endpoint == "" || strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") || os.Getenv("OTEL_TRACES_EXPORTER") == "none" {
		return nil, nil
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%s is %q: use the URL of an OTLP/HTTP collector, such as http://collector:4318", from, endpoint)
	}
	if !complete {
		u = u.JoinPath("v1/traces")
	}
	c := &collector{
		url: u.String(), redactedURL: u.Redacted(), headers: http.Header{"Content-Type": {"application/x-protobuf"}},
		client: &http.Client{Timeout: 10 * time.Second}, logger: logger,
	}
	for _, name := range []string{"OTEL_EXPORTER_OTLP_HEADERS", "OTEL_EXPORTER_OTLP_TRACES_HEADERS"} {
		for header := range strings.SplitSeq(os.Getenv(name), ",") {
			key, value, ok := strings.Cut(header, "=")
			if value, err = url.PathUnescape(strings.TrimSpace(value)); ok && err == nil {
				c.headers.Set(strings.TrimSpace(key), value)
			}
		}
	}
	return c, nil
}

// traced wraps api with tracing if a collector is configured. end flushes the remaining spans.
func (f *flags) traced(api http.Handler, logger *slog.Logger) (traced http.Handler, end func(context.Context) error) {
	c, _ := newCollector(f.otlpEndpoint, logger) // already validated
	if c == nil {
		return api, func(context.Context) error { return nil }
	}
	// OTEL_TRACES_SAMPLER sets the sampling rate, and OTEL_RESOURCE_ATTRIBUTES adds attributes.
	res, err := resource.New(context.Background(), resource.WithAttributes(
		attribute.String("service.name", "ringkv"), attribute.String("service.instance.id", f.name),
		attribute.String("service.version", version.OfProgram()),
	), resource.WithFromEnv())
	if err != nil {
		logger.Warn("ignoring an invalid part of OTEL_RESOURCE_ATTRIBUTES", "error", err)
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(otlptrace.NewUnstarted(c)), sdktrace.WithResource(res))
	return httpapi.Trace(provider.Tracer("ringkv"), api), provider.Shutdown
}

// Start implements otlptrace.Client.
func (*collector) Start(context.Context) error { return nil }

// Stop implements otlptrace.Client.
func (*collector) Stop(context.Context) error { return nil }

// UploadTraces implements otlptrace.Client. Spans that fail to upload are dropped, which is logged once per outage.
func (c *collector) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	err := c.upload(ctx, spans)
	if failing := err != nil; c.failing.Swap(failing) != failing {
		if failing {
			c.logger.Warn("dropping traces: export to the collector failed", "collector", c.redactedURL, "error", err)
		} else {
			c.logger.Info("trace export to the collector has recovered", "collector", c.redactedURL)
		}
	}
	return nil
}

func (c *collector) upload(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	b, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans}) // the same on the wire as an ExportTraceServiceRequest
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(b))
	if err != nil {
		return err
	}
	r.Header = c.headers
	response, err := c.client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		return fmt.Errorf("the collector returned %s", response.Status)
	}
	return nil
}
