package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// apiError creates an API error with a status code for generic clients, a machine-readable reason, and a human-readable
// message.
func apiError(code connect.Code, detail *kvv1.ErrorDetail, format string, args ...any) *connect.Error {
	err := connect.NewError(code, fmt.Errorf(format, args...))
	if d, derr := connect.NewErrorDetail(detail); derr == nil {
		err.AddDetail(d)
	}
	return err
}

// invalid returns the error for a request that can never succeed.
func invalid(format string, args ...any) *connect.Error {
	return apiError(connect.CodeInvalidArgument, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID}, format, args...)
}

// unknownOutcome returns the error for a write that may or may not take effect. It uses a code that clients do not
// retry automatically: HTTP 409 rather than 500, which many clients retry.
func unknownOutcome(message string) *connect.Error {
	return apiError(connect.CodeAborted, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_OUTCOME_UNKNOWN}, "%s", message)
}

// wrongType returns the error for an operation on a key of another type.
func wrongType(format string, args ...any) *connect.Error {
	return apiError(connect.CodeFailedPrecondition, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_WRONG_TYPE}, format, args...)
}

// noSuchKey returns the error for a read of a missing key.
func noSuchKey() *connect.Error {
	return apiError(connect.CodeNotFound, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_KEY_NOT_FOUND}, "there is no such key")
}

// notExecuted returns the error for a call that was definitely not executed.
func notExecuted(message string) *connect.Error {
	return apiError(connect.CodeUnavailable, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOT_EXECUTED}, "%s", message)
}

// replyErrors maps RESP error prefixes to API errors. Any other error reply is treated as an invalid request.
var replyErrors = []struct {
	kind   string
	code   connect.Code
	reason kvv1.Reason
}{
	{command.UnknownResult, connect.CodeAborted, kvv1.Reason_REASON_OUTCOME_UNKNOWN},
	{operations.NoResult, connect.CodeAborted, kvv1.Reason_REASON_OUTCOME_UNKNOWN},
	{command.ClusterDown, connect.CodeUnavailable, kvv1.Reason_REASON_NOT_EXECUTED},
	{command.NotPrimary, connect.CodeUnavailable, kvv1.Reason_REASON_NOT_EXECUTED},
	{command.NoStandby, connect.CodeUnavailable, kvv1.Reason_REASON_NOT_EXECUTED},
	{command.NotLoaded, connect.CodeUnavailable, kvv1.Reason_REASON_NOT_EXECUTED},
	{"OOM", connect.CodeResourceExhausted, kvv1.Reason_REASON_OUT_OF_MEMORY},
	{"DISKFULL", connect.CodeResourceExhausted, kvv1.Reason_REASON_DISK_FULL},
	{"KEYREUSED", connect.CodeInvalidArgument, kvv1.Reason_REASON_KEY_REUSED},
}

// replyError converts a RESP error reply to an API error.
func replyError(reply []byte) *connect.Error {
	kind, message, _ := strings.Cut(strings.TrimRight(string(reply[1:]), "\r\n"), " ")
	return cmp.Or(knownError(kind, message), invalid("%s", message))
}

// knownError returns the error for one of replyErrors, or nil for another kind.
func knownError(kind, message string) *connect.Error {
	for _, e := range replyErrors {
		if e.kind == kind {
			return apiError(e.code, &kvv1.ErrorDetail{Reason: e.reason, Executed: kind == operations.NoResult}, "%s", message)
		}
	}
	return nil
}

// resultError returns the error for a failed operation, or nil. operation is its index in an atomic batch.
func resultError(r *operations.OpResult, operation int) *connect.Error {
	detail := &kvv1.ErrorDetail{CurrentVersion: r.Version, Operation: uint32(operation)}
	switch r.Status {
	case operations.OpConditionNotMet:
		detail.Reason = kvv1.Reason_REASON_CONDITION_NOT_MET
		if !r.Found {
			return apiError(connect.CodeFailedPrecondition, detail, "the condition is not met: there is no such key")
		}
		return apiError(connect.CodeFailedPrecondition, detail, "the condition is not met: the key has version %d", r.Version)
	case operations.OpNotInteger:
		detail.Reason = kvv1.Reason_REASON_NOT_AN_INTEGER
		return apiError(connect.CodeFailedPrecondition, detail, "the value is not a 64-bit decimal integer")
	case operations.OpWrongType:
		detail.Reason = kvv1.Reason_REASON_WRONG_TYPE
		if r.Type == store.String {
			return apiError(connect.CodeFailedPrecondition, detail, "the key holds a string: use Get, Put or /v1/keys/")
		}
		if r.Type == store.Bloom {
			return apiError(connect.CodeFailedPrecondition, detail, "the key holds a Bloom filter: use Redis commands such as BF.EXISTS and BF.ADD")
		}
		if r.Type == store.Document {
			return apiError(connect.CodeFailedPrecondition, detail,
				"the key holds a JSON document: use GetDocument, PutDocument or /v1/documents/")
		}
		return apiError(connect.CodeFailedPrecondition, detail, "the key holds a %s: use GetElements, PutElements or /v1/elements/",
			typeName(r.Type))
	case operations.OpNoPath:
		if !r.Found {
			return noSuchKey()
		}
		detail.Reason = kvv1.Reason_REASON_PATH_NOT_FOUND
		return apiError(connect.CodeNotFound, detail, "the document has no such path; a write can add a member only to an existing object")
	case operations.OpIndexOutOfRange:
		detail.Reason = kvv1.Reason_REASON_INVALID
		return apiError(connect.CodeInvalidArgument, detail, "the list index is out of range")
	case operations.OpTooManyElements:
		detail.Reason = kvv1.Reason_REASON_INVALID
		return apiError(connect.CodeInvalidArgument, detail, "a key can have at most %d elements: use another key for more",
			command.MaxElements)
	case operations.OpOverflow:
		detail.Reason = kvv1.Reason_REASON_OVERFLOW
		return apiError(connect.CodeOutOfRange, detail, "the sum does not fit into 64 bits")
	}
	return nil
}
