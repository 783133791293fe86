package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// Calls fail with these errors or with the error of their context. Test for them with [errors.Is].
var (
	ErrNotFound        = errors.New("there is no such key")
	ErrConditionNotMet = errors.New("the condition is not met")
	ErrNotAnInteger    = errors.New("the value is not a 64-bit decimal integer")
	ErrOverflow        = errors.New("the sum does not fit into 64 bits")
	// ErrWrongType means that the call does not apply to the key's type. The message names the type.
	ErrWrongType = errors.New("the key holds another type")
	// ErrInvalid means that the request is invalid, so a retry cannot succeed. The message gives details.
	ErrInvalid = errors.New("invalid call")
	// ErrUnavailable means that the call was not executed and is safe to retry.
	ErrUnavailable = errors.New("not executed")
	// ErrOutcomeUnknown means that a write may have been executed, or may still be. No node reported the outcome in
	// time, or the result is no longer stored.
	ErrOutcomeUnknown = errors.New("the outcome is unknown")
	// ErrCompacted means that a watch missed changes because they are no longer retained. Start a new watch, then read
	// the keys again.
	ErrCompacted = errors.New("the requested changes are no longer retained")
	// ErrKeyReused means that the idempotency key was already used for a different write.
	ErrKeyReused = errors.New("the idempotency key has been used for another write")
	// ErrFull means that the memory limit is reached or a volume is full. Reads and deletes still work.
	ErrFull = errors.New("the cluster is full")
	// ErrUnauthenticated means that credentials are missing or wrong. The call was not executed.
	ErrUnauthenticated = errors.New("not logged in")
	// ErrPermissionDenied means that the user lacks permission. The call was not executed.
	ErrPermissionDenied = errors.New("not allowed")
	// ErrPathNotFound means that a document has no value at the path or, for a write, no object to add the value to.
	ErrPathNotFound  = errors.New("the document has no such path")
	ErrIndexNotFound = errors.New("there is no such index")
	ErrIndexExists   = errors.New("the index exists with another definition")
)

// ConditionError is returned when an [IfVersion] or [IfAbsent] condition is not met. It matches [ErrConditionNotMet].
type ConditionError struct {
	// CurrentVersion is the key's current version, or 0 if the key does not exist.
	CurrentVersion uint64
}

// Error implements error.
func (e *ConditionError) Error() string {
	if e.CurrentVersion == 0 {
		return "the condition is not met: there is no such key"
	}
	return fmt.Sprintf("the condition is not met: the key has version %d", e.CurrentVersion)
}

// Is reports whether target is [ErrConditionNotMet].
func (e *ConditionError) Is(target error) bool { return target == ErrConditionNotMet }

// meanings maps the API's error reasons to this package's errors.
var meanings = map[kvv1.Reason]error{
	kvv1.Reason_REASON_INVALID:         ErrInvalid,
	kvv1.Reason_REASON_KEY_NOT_FOUND:   ErrNotFound,
	kvv1.Reason_REASON_NOT_AN_INTEGER:  ErrNotAnInteger,
	kvv1.Reason_REASON_OVERFLOW:        ErrOverflow,
	kvv1.Reason_REASON_WRONG_TYPE:      ErrWrongType,
	kvv1.Reason_REASON_NOT_EXECUTED:    ErrUnavailable,
	kvv1.Reason_REASON_OUTCOME_UNKNOWN: ErrOutcomeUnknown,
	kvv1.Reason_REASON_OUT_OF_MEMORY:   ErrFull,
	kvv1.Reason_REASON_DISK_FULL:       ErrFull,
	kvv1.Reason_REASON_COMPACTED:       ErrCompacted,
	kvv1.Reason_REASON_KEY_REUSED:      ErrKeyReused,
	kvv1.Reason_REASON_NOAUTH:          ErrUnauthenticated,
	kvv1.Reason_REASON_WRONGPASS:       ErrUnauthenticated,
	kvv1.Reason_REASON_NOPERM:          ErrPermissionDenied,
	kvv1.Reason_REASON_PATH_NOT_FOUND:  ErrPathNotFound,
	kvv1.Reason_REASON_INDEX_NOT_FOUND: ErrIndexNotFound,
	kvv1.Reason_REASON_INDEX_EXISTS:    ErrIndexExists,
}

// failure is one of the errors above, with details from a node or the network.
type failure struct {
	kind  error
	says  string
	cause error // nil for an operation of a batch
	// executed is set for an unknown outcome that no retry can resolve.
	executed bool
}

// isUndecided reports whether a write may have been executed, and a retry can find out.
func isUndecided(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return errors.Is(err, ErrOutcomeUnknown) && (!ok || !f.executed)
}

// Error implements error. It omits the kind if the details already contain it.
func (f *failure) Error() string {
	if strings.Contains(f.says, f.kind.Error()) || errors.Is(f.kind, ErrCompacted) {
		return f.says
	}
	return f.kind.Error() + ": " + f.says
}

// Unwrap returns the kind and the cause.
func (f *failure) Unwrap() []error {
	if f.cause == nil {
		return []error{f.kind}
	}
	return []error{f.kind, f.cause}
}

// because wraps an error that did not come from a node.
func because(kind, cause error) error {
	says := cause.Error()
	if e := new(connect.Error); errors.As(cause, &e) {
		says = e.Message() // omits the code, which repeats the kind
	}
	return &failure{kind: kind, says: says, cause: cause}
}

// over combines the error of the last attempt with the error of the context, which has ended.
func over(ctx context.Context, err error) error {
	if errors.Is(err, ctx.Err()) {
		return err
	}
	return fmt.Errorf("%w: %w", err, ctx.Err())
}

// notSentError marks the error of a request that was never sent.
type notSentError struct{ error }

func (e notSentError) Unwrap() error { return e.error }

// translate converts err to one of this package's errors. A write without a response has an unknown outcome, unless it
// was never sent.
func translate(err error, read bool) error {
	if err == nil || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown) {
		return err
	}
	if e := new(connect.Error); errors.As(err, &e) {
		if d := detailOf(e); d != nil {
			return meaningOf(d, e.Message(), e)
		}
		switch e.Code() { // the error came from a proxy
		case connect.CodeInvalidArgument:
			return because(ErrInvalid, err)
		case connect.CodeUnimplemented:
			return &failure{
				kind: ErrInvalid, says: "the node's version does not support this call: upgrade all nodes (" + e.Message() + ")", cause: err,
			}
		case connect.CodeUnauthenticated:
			return because(ErrUnauthenticated, err)
		case connect.CodePermissionDenied:
			return because(ErrPermissionDenied, err)
		}
	}
	dial := new(net.OpError)
	if read || errors.As(err, &dial) && dial.Op == "dial" || errors.As(err, new(notSentError)) {
		return because(ErrUnavailable, err)
	}
	return because(ErrOutcomeUnknown, err)
}

func meaningOf(d *kvv1.ErrorDetail, message string, cause error) error {
	if d.GetReason() == kvv1.Reason_REASON_CONDITION_NOT_MET {
		return &ConditionError{CurrentVersion: d.GetCurrentVersion()}
	}
	meaning, known := meanings[d.GetReason()]
	if !known {
		return errors.New(message)
	}
	return &failure{kind: meaning, says: message, cause: cause, executed: d.GetExecuted()}
}

// detailOf returns the error's ErrorDetail, or nil if the error did not come from a node.
func detailOf(e *connect.Error) *kvv1.ErrorDetail {
	for _, d := range e.Details() {
		if v, err := d.Value(); err == nil {
			if detail, ok := v.(*kvv1.ErrorDetail); ok {
				return detail
			}
		}
	}
	return nil
}
