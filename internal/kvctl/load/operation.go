package load

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// operation is a read or write, or a pipeline of them, that has not succeeded yet.
type operation struct {
	kind      loadgen.Kind
	key       int       // the number of one of its keys
	startedAt time.Time // zero if there is no operation

	failures  string // when and why its attempts failed
	logged    int    // number of errors in failures
	lastError string // the latest of them, to skip repeats
}

// maxLoggedFailures keeps the text short when an operation is retried for minutes.
const maxLoggedFailures = 6

// fail notes that the attempt of c failed at the given time.
func (o *operation) fail(c *loadgen.Command, at time.Time) {
	o.key = c.Number
	if c.Err.Error() == o.lastError || o.logged == maxLoggedFailures {
		return
	}
	if o.logged > 0 {
		o.failures += "; "
	}
	o.lastError = c.Err.Error()
	o.failures += fmt.Sprintf("after %s: %s", at.Sub(o.startedAt).Round(time.Millisecond), o.lastError)
	o.logged++
}
