package nodetest

import (
	"fmt"
	"io"
	"slices"
)

// Scope implements T outside of a test, for a cluster that TestMain starts. A failure panics.
type Scope struct{ cleanups []func() }

// Close runs the cleanup functions in reverse order, which stops the nodes.
func (s *Scope) Close() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
}

// Cleanup implements T.
func (s *Scope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

// Fatalf implements T.
func (*Scope) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// Helper implements T.
func (*Scope) Helper() {}

// Output implements T.
func (*Scope) Output() io.Writer { return io.Discard }
