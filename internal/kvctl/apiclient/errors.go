package apiclient

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Error is an error response, in the words of the node or proxy that sent it.
type Error struct {
	Code    connect.Code
	Message string

	cause error // from the Go client
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

// Is matches the errors of package client, except ErrUnavailable: that client has already retried, and must not do so again.
func (e *Error) Is(other error) bool {
	return other != client.ErrUnavailable && errors.Is(e.cause, other)
}

// explain converts an error of the Go client, or nil.
func explain(err error) error {
	switch {
	case errors.Is(err, client.ErrOutcomeUnknown):
		return fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, detailsOf(err))
	case errors.Is(err, client.ErrUnavailable):
		return fmt.Errorf("%w: %w", target.ErrNoNode, detailsOf(err))
	}
	return detailsOf(err)
}

// detailsOf returns what the node or the network has reported, without the Go client's summary.
func detailsOf(err error) error {
	if broken, ok := errors.AsType[*url.Error](err); ok {
		return broken
	}
	refusal, ok := errors.AsType[*connect.Error](err)
	switch {
	case !ok:
		return err
	case refusal.Code() == connect.CodeUnimplemented:
		return &Error{refusal.Code(), "the node's version does not support this request: upgrade all nodes", err}
	}
	return &Error{refusal.Code(), refusal.Message(), err}
}

// ErrTruncated means that a response ended early, usually because its node failed.
var ErrTruncated = errors.New("the node's response was truncated")

// IsDatabaseDenied reports whether err means that the user is limited to other databases.
func IsDatabaseDenied(err error) bool {
	return errors.Is(err, client.ErrPermissionDenied) && strings.HasSuffix(err.Error(), "access database")
}

// IsNotPrimary reports whether the cluster has refused a request because it is not the primary.
func IsNotPrimary(err error) bool { return strings.Contains(err.Error(), command.NotPrimaryText) }
