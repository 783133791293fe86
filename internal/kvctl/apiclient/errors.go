package apiclient

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Error is an error response from a node.
type Error struct {
	Status  int    `json:"-"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Executed is set if the write has been executed, but no retry can get its result.
	Executed bool `json:"executed"`
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

// errorOf returns the Error in a response, which has no reason if it is from a proxy.
func errorOf(response *http.Response, body []byte) error {
	answer := &Error{Status: response.StatusCode}
	if json.Unmarshal(body, answer) != nil {
		answer.Message = response.Status
	}
	if answer.Status == http.StatusNotFound && answer.Reason == "INVALID" {
		answer.Message = "the node's version does not support this request: upgrade all nodes"
	}
	return answer
}

// isUndecided reports whether the response leaves open what has become of the request.
func (e *Error) isUndecided() bool {
	return e.Reason == "OUTCOME_UNKNOWN" || (e.Reason == "" && e.Status >= http.StatusInternalServerError)
}

// mayHaveExecuted reports whether a write may have been executed although sending it has failed with err. A failure to connect is no
// exception, because net/http sends a request with an idempotency key again by itself when a used connection breaks.
func mayHaveExecuted(err error) bool {
	refusal, refused := errors.AsType[*Error](err)
	return !refused || refusal.isUndecided()
}

// ErrTruncated means that a response ended early, usually because its node failed.
var ErrTruncated = errors.New("the node's response was truncated")

// IsDatabaseDenied reports whether err means that the user is limited to other databases.
func IsDatabaseDenied(err error) bool {
	r, refused := errors.AsType[*Error](err)
	return refused && r.Reason == "NOPERM" && strings.HasSuffix(r.Message, "access database")
}

// IsNotPrimary reports whether the cluster has refused a request because it is not the primary.
func IsNotPrimary(err error) bool { return strings.Contains(err.Error(), command.NotPrimaryText) }

// errNoNodeResponds is retryable, because nodes may recover.
var errNoNodeResponds = errors.New("no node responds")

// isRetryable reports whether a request may succeed later or on another node.
func isRetryable(err error) bool {
	if refusal, ok := errors.AsType[*Error](err); ok {
		isTemporary := refusal.Reason == "NOT_EXECUTED" && !IsNotPrimary(refusal)
		return isTemporary || (refusal.isUndecided() && !refusal.Executed)
	}
	if errors.Is(err, target.ErrUnreachable) {
		return false
	}
	if _, refused := errors.AsType[respclient.ServerError](err); refused {
		return false
	}
	switch connect.CodeOf(err) {
	case connect.CodeInvalidArgument, connect.CodeUnimplemented, connect.CodeOutOfRange, connect.CodeFailedPrecondition, connect.CodeNotFound,
		connect.CodeUnauthenticated, connect.CodePermissionDenied:
		return false
	}
	return true
}
