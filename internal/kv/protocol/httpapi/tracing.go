package httpapi

import (
	"context"
	"net/http"

	"connectrpc.com/connect"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Trace creates a span for each call that Measure measures, continuing the client's trace. Unlike standard HTTP
// instrumentation, it omits paths and arguments, because they contain keys and values. Watches are not traced, since
// their duration is unbounded.
func Trace(tracer trace.Tracer, api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		protocol, call := callOf(r)
		if call == watchCall {
			api.ServeHTTP(w, r)
			return
		}
		ctx := propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
		ctx, span := tracer.Start(ctx, call, trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
			attribute.String("rpc.service", serviceOf(call)), attribute.String("rpc.method", call), attribute.String("ringkv.protocol", protocol),
		))
		defer span.End()
		api.ServeHTTP(w, r.WithContext(ctx))
		out, _ := ctx.Value(outcomeKey{}).(*outcome)
		if out == nil {
			return
		}
		if code := out.failure(); code != 0 {
			span.SetAttributes(attribute.String("ringkv.code", code.String()))
			if isServerError(code) {
				span.SetStatus(codes.Error, code.String())
			}
		}
	})
}

// isServerError reports whether code indicates a server fault rather than a client error.
func isServerError(code connect.Code) bool {
	switch code {
	case connect.CodeUnavailable, connect.CodeAborted, connect.CodeInternal, connect.CodeUnknown, connect.CodeDeadlineExceeded,
		connect.CodeResourceExhausted:
		return true
	}
	return false
}

// noopSpan is a span that records nothing.
var noopSpan = trace.SpanFromContext(context.Background())

// traceCommand starts a span for a command if its API call is being traced. The span's events record the nodes that the
// command was routed to. The remaining time is spent in the network and, for a write, on the disks of a majority of
// replicas.
func (s *service) traceCommand(ctx context.Context, c *command.Call) trace.Span {
	parent := trace.SpanFromContext(ctx)
	if !parent.IsRecording() {
		return noopSpan
	}
	_, span := parent.TracerProvider().Tracer("ringkv").Start(ctx, c.Spec.FullName)
	c.OnRoute = func(partition uint32, leader string) {
		about := attribute.Int("ringkv.partition", int(partition))
		if leader == "" {
			span.AddEvent("waiting for a leader", trace.WithAttributes(about))
			return
		}
		span.AddEvent("sent to the leader", trace.WithAttributes(about, attribute.String("ringkv.node", s.nodeName(cluster.NodeID(leader)))))
	}
	return span
}

// nodeName returns the name of a node, or its ID if the node is not in the map.
func (s *service) nodeName(id cluster.NodeID) string {
	if t, ok := s.backend.Placement(); ok {
		if m := t.Map.Member(id); m != nil {
			return m.Name
		}
	}
	return string(id)
}
