package main

import (
	"errors"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// apiError is an error response from a node.
type apiError struct {
	Status  int    `json:"-"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// Error implements error.
func (e *apiError) Error() string { return e.Message }

// isRetryable reports whether the request may succeed later or on another node.
func (e *apiError) isRetryable() bool {
	return e.Reason == "NOT_EXECUTED" && !e.isFromStandby() || e.Reason == "OUTCOME_UNKNOWN" || e.Reason == "" && e.Status >= 500
}

// isFromStandby reports whether the cluster has refused the request because it is not the primary.
func (e *apiError) isFromStandby() bool { return strings.Contains(e.Message, command.NotPrimaryText) }

var errTruncatedResponse = errors.New("the node's response was truncated")

// hasOneDatabase reports whether err means that the nodes are too old to support multiple databases.
func hasOneDatabase(err error) bool {
	r, refused := errors.AsType[*apiError](err)
	return refused && (strings.HasPrefix(r.Message, "databases above 0") || strings.Contains(r.Message, `no parameter "db"`))
}

// isDatabaseDenied reports whether err means that the user is limited to other databases.
func isDatabaseDenied(err error) bool {
	r, refused := errors.AsType[*apiError](err)
	return refused && r.Reason == "NOPERM" && strings.HasSuffix(r.Message, "access database")
}

// isUnknownRoute reports whether a node is too old for a request.
func isUnknownRoute(err error) bool {
	r, refused := errors.AsType[*apiError](err)
	return refused && r.Status == http.StatusNotFound && r.Reason != "KEY_NOT_FOUND"
}

func isNotPrimary(err error) bool { return strings.Contains(err.Error(), command.NotPrimaryText) }

// errNoNodeResponds is retryable, because nodes may recover.
var errNoNodeResponds = errors.New("no node responds")

// permanentError marks an error that retrying on another node cannot fix.
type permanentError struct{ error }

// isRetryable reports whether a request may succeed later or on another node.
func isRetryable(err error) bool {
	if _, final := errors.AsType[permanentError](err); final || errors.Is(err, target.ErrUnreachable) || errors.Is(err, errNoLogin) {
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
