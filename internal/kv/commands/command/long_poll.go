package command

import (
	"slices"
	"strconv"
	"time"
)

// LongPoll describes how a partition's leader holds a read until it has results. Spec.Wait returns the timeout of such a
// command.
type LongPoll struct {
	// WaitArg is the index of the argument that holds the timeout, in milliseconds.
	WaitArg int
	// Continue reports whether the call's reply is empty, and up to which revision. If so, it rewrites the call to ask for
	// changes after that revision.
	Continue func(c *Call) (revision uint64, ok bool)
	// Interest returns the keys or key prefixes that the call is waiting on.
	Interest func(c *Call) (filters [][]byte, areKeys bool)
	// SkipTo advances a call prepared by Continue to a later revision, up to which there are no relevant changes.
	SkipTo func(c *Call, revision uint64)
}

// WithWait returns a copy of a call's arguments with another timeout, which is rounded up.
func (p *LongPoll) WithWait(args [][]byte, wait time.Duration) [][]byte {
	args = slices.Clone(args)
	args[p.WaitArg] = strconv.AppendInt(nil, max(0, wait+time.Millisecond-1).Milliseconds(), 10)
	return args
}
