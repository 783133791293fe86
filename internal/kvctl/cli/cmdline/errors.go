// Package cmdline holds the flag values that several kvctl commands share, and the errors that select an exit code.
package cmdline

import (
	"errors"
	"fmt"
)

// ErrReported causes exit code 1 without a message, because the failure has already been printed.
var ErrReported = errors.New("already reported")

// UsageError is an error in the command line. It promises that nothing was done.
type UsageError struct{ error }

// Unwrap returns the cause.
func (u UsageError) Unwrap() error { return u.error }

// Invalid marks err as a UsageError.
func Invalid(err error) error { return UsageError{err} }

// Invalidf formats a UsageError, as fmt.Errorf does.
func Invalidf(format string, args ...any) error { return Invalid(fmt.Errorf(format, args...)) }
