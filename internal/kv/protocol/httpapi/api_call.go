package httpapi

import (
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"
	"go.opentelemetry.io/otel/trace"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// pendingCall is a submitted command whose reply may not have arrived yet.
type pendingCall struct {
	call   *command.Call
	client *command.Client // disconnected when ctx is done
	ctx    context.Context
	span   trace.Span
}

// newCall creates a call that times out at callDeadline.
func newCall(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency) *command.Call {
	call := command.NewCall(spec, args, 2)
	call.ReadAny = consistency == kvv1.Consistency_CONSISTENCY_ANY_REPLICA
	call.Deadline, _ = callDeadline(ctx)
	return call
}

// callDeadline returns a time shortly before the client's deadline, so that the client still receives a reply describing the outcome.
func callDeadline(ctx context.Context) (deadline time.Time, ok bool) {
	if deadline, ok = ctx.Deadline(); !ok {
		return time.Time{}, false
	}
	return deadline.Add(-min(time.Until(deadline)/10, 50*time.Millisecond)), true
}

// submit creates a call and submits it to the backend.
func (s *service) submit(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency) pendingCall {
	return s.send(ctx, newCall(ctx, spec, args, consistency))
}

// send submits an existing call to the backend.
func (s *service) send(ctx context.Context, call *command.Call) pendingCall {
	pending := s.newPendingCall(ctx, call)
	s.start(ctx, call)
	return pending
}

// newPendingCall prepares a call for start. It gets a client of its own, so it is not ordered with other calls.
func (s *service) newPendingCall(ctx context.Context, call *command.Call) pendingCall {
	call.Client = &command.Client{}
	return pendingCall{call: call, client: call.Client, ctx: ctx, span: s.traceCommand(ctx, call)}
}

// start submits calls of one command together.
func (s *service) start(ctx context.Context, calls ...*command.Call) {
	if len(calls) == 0 {
		return
	}
	if s.awaitUnpaused(ctx, calls[0].Spec) {
		s.backend.Submit(calls)
		return
	}
	for _, call := range calls {
		call.Fail(command.ClusterDown + " " + pausedMessage)
	}
}

const pausedMessage = "the call ended while CLIENT PAUSE delayed it, and was not executed"

// awaitUnpaused waits while CLIENT PAUSE delays a command, and reports whether it may run.
func (s *service) awaitUnpaused(ctx context.Context, spec *command.Spec) bool {
	b, ok := s.backend.(pausing)
	return !ok || b.AwaitUnpaused(ctx, spec.IsWrite())
}

// wait waits for the reply. Error replies are converted to errors.
func (p pendingCall) wait() ([]byte, *connect.Error) {
	defer p.span.End()
	select {
	case <-p.call.Done():
	case <-p.ctx.Done():
		// The client has disconnected or is about to time out, and may retry. Prevent the call from executing later if
		// it is still queued. The node owns the call until it completes, so it must not be modified here.
		p.client.Disconnect()
		if p.call.Spec.IsWrite() {
			p.client.Abandon()
			return nil, unknownOutcome("the call was canceled or timed out before its outcome was known")
		}
		return nil, abandonedRead(p.ctx)
	}
	if p.call.Out.IsError() {
		return nil, replyError(p.call.Out.Buf)
	}
	return p.call.Out.Buf, nil
}

// abandonedRead returns the error for a read whose context has ended.
func abandonedRead(ctx context.Context) *connect.Error {
	code := connect.CodeCanceled
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		code = connect.CodeDeadlineExceeded
	}
	return apiError(code, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOT_EXECUTED}, "the call was canceled or timed out "+
		"before a response arrived")
}

// results waits for the results of n operations.
func (p pendingCall) results(n int) ([]operations.OpResult, *connect.Error) {
	reply, err := p.wait()
	if err != nil {
		return nil, err
	}
	results, derr := operations.DecodeResults(reply)
	if derr != nil || len(results) != n {
		return nil, malformedResponse(derr)
	}
	return results, nil
}

// malformedResponse returns the error for a reply that this version cannot decode.
func malformedResponse(err error) *connect.Error {
	return apiError(connect.CodeInternal, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_OUTCOME_UNKNOWN},
		"malformed response from another node: %w", err)
}
