package rpc

import (
	"context"
	"net/http"

	"connectrpc.com/connect"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// Trace makes a span of each call that Measure measures, within the trace that its client has begun. Paths and
// arguments are left out, since they have keys and values: the usual instrumentation would show them.
// A watch gets none: it has no end.
func Trace(tracer trace.Tracer, api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		protocol, call := callOf(r)
		if call == watchCall {
			api.ServeHTTP(w, r)
			return
		}
		ctx := propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
		ctx, span := tracer.Start(ctx, call, trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
			attribute.String("rpc.service", kvv1connect.KVName), attribute.String("rpc.method", call), attribute.String("ringkv.protocol", protocol),
		))
		defer span.End()
		api.ServeHTTP(w, r.WithContext(ctx))
		out, _ := ctx.Value(outcomeKey{}).(*outcome)
		if out == nil {
			return
		}
		if code := out.failure(); code != 0 {
			span.SetAttributes(attribute.String("ringkv.code", code.String()))
			if isOurs(code) {
				span.SetStatus(codes.Error, code.String())
			}
		}
	})
}

// isOurs tells whether an error is the server's, and not that of who called.
func isOurs(code connect.Code) bool {
	switch code {
	case connect.CodeUnavailable, connect.CodeAborted, connect.CodeInternal, connect.CodeUnknown, connect.CodeDeadlineExceeded, connect.CodeResourceExhausted:
		return true
	}
	return false
}

// nothing is a span that does nothing.
var nothing = trace.SpanFromContext(context.Background())

// traceCommand makes a span of a command on its way through the cluster, if its call has one. Its events say which
// nodes it went to. The time after that is network, and for a write the disks of most copies.
func (s *service) traceCommand(ctx context.Context, c *command.Call) trace.Span {
	parent := trace.SpanFromContext(ctx)
	if !parent.IsRecording() {
		return nothing
	}
	_, span := parent.TracerProvider().Tracer("ringkv").Start(ctx, c.Spec.FullName)
	c.Trail = func(partition uint32, leader string) {
		about := attribute.Int("ringkv.partition", int(partition))
		if leader == "" {
			span.AddEvent("waiting for a leader", trace.WithAttributes(about))
			return
		}
		span.AddEvent("sent to the leader", trace.WithAttributes(about, attribute.String("ringkv.node", s.nameOf(cluster.NodeID(leader)))))
	}
	return span
}

// nameOf returns the name of a node, or its ID if it has none yet.
func (s *service) nameOf(id cluster.NodeID) string {
	if t, ok := s.backend.Placement(); ok {
		if m := t.Map.Member(id); m != nil {
			return m.Name
		}
	}
	return string(id)
}
