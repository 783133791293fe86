package apiclient

import (
	"errors"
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

// isRetryable reports whether the request may succeed later or on another node.
func (e *Error) isRetryable() bool {
	if e.Executed {
		return false
	}
	return e.Reason == "NOT_EXECUTED" && !IsNotPrimary(e) || e.Reason == "OUTCOME_UNKNOWN" || e.Reason == "" && e.Status >= 500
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

// permanentError marks an error that retrying on another node cannot fix.
type permanentError struct{ error }

// isRetryable reports whether a request may succeed later or on another node.
func isRetryable(err error) bool {
	if _, final := errors.AsType[permanentError](err); final || errors.Is(err, target.ErrUnreachable) {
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
