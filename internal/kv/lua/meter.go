package lua

import (
	"fmt"
	"math"
	"time"
)

const (
	// DefaultSteps is how many steps a script may take: a few seconds' worth.
	DefaultSteps = 50_000_000
	// DefaultBytes is how much memory a script may hold.
	DefaultBytes = 64 << 20

	// A step makes at most so many bytes, apart from texts, which are counted: a table with one field.
	bytesPerStep = 200

	// A script asks for memory from the node's budget when it may hold firstReservation bytes, taking a step to make
	// usualStepBytes. Each reservation is four times the last.
	firstReservation = 2 << 20
	usualStepBytes   = 40

	// What functions do counts for as many steps as take about as long: see BenchmarkStep.
	tableSteps = 10 // to make a table
	errorSteps = 40 // to catch an error
)

// Stopped is why a script did not end by itself.
type Stopped struct {
	Steps int64 // how many it may take, or 0
	Bytes int64 // how many it may hold, or 0
}

// Error is the reply.
func (s *Stopped) Error() string {
	if s.Steps > 0 {
		return fmt.Sprintf("ERR Script stopped after %d steps, and nothing that it wrote is kept: do less in one script", s.Steps)
	}
	return fmt.Sprintf("ERR Script stopped because it needs more than %d MiB of memory, and nothing that it wrote is kept: "+
		"read and build less in one script", s.Bytes>>20)
}

// meter counts what a script does, and stops it. The interpreter takes it for a context, and calls Done
// before each instruction.
//
// Memory is counted roughly on the way: texts by their lengths, all else by steps. Only when that sum
// reaches the limit, what can still be reached is measured, and the script goes on if it is little.
type meter struct {
	machine  *Machine // see machineOf
	steps    int64
	maxSteps int64
	maxBytes int64
	memory   int64 // at this step memory is measured
	next     int64 // the smallest of maxSteps, memory and ask
	buffers  int64 // bytes of texts that functions are making
	measure  func() (bytes, steps int64)
	stopped  *Stopped

	budget   Budget // nil: it is not asked
	reserved int64  // bytes that the script may hold before the budget is asked
	ask      int64  // at this step it may hold them
}

// Budget is asked for the memory of a script. It has no influence on the steps that a script takes.
type Budget interface {
	// ReserveWork reserves more bytes, of at most so many in all. False stops the script.
	ReserveWork(more, most int64) bool
}

func (t *meter) start(steps, bytes int64, budget Budget, measure func() (bytes, steps int64)) {
	*t = meter{machine: t.machine, maxSteps: steps, maxBytes: bytes, measure: measure, memory: bytes / bytesPerStep}
	if t.ask = math.MaxInt64; budget != nil {
		t.budget, t.ask = budget, firstReservation/usualStepBytes
	}
	t.next = min(t.maxSteps, t.memory, t.ask)
}

// reserve asks the budget for what the script may hold by now; false means that it has to stop.
func (t *meter) reserve() bool {
	most := t.maxBytes + t.maxBytes/2 // with the garbage of growing tables and texts
	for t.steps >= t.ask {
		covered := max(t.reserved, firstReservation)
		total := min(4*covered, most)
		if !t.budget.ReserveWork(total-t.reserved, most) {
			return false
		}
		if t.reserved, t.ask = total, t.ask+(total-covered)/usualStepBytes; total == most {
			t.ask = math.MaxInt64
		}
	}
	return true
}

var ended = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Done counts a step, and returns a closed channel when the script has to stop.
func (t *meter) Done() <-chan struct{} {
	if t.steps++; t.steps < t.next {
		return nil
	}
	if t.review(0) {
		return nil
	}
	return ended
}

// spend counts steps of a function; false means that the script has to stop.
func (t *meter) spend(steps int64) bool {
	t.steps += steps
	return t.steps < t.next || t.review(0)
}

// take counts bytes of a text before it is made; false means that the script has to stop.
func (t *meter) take(bytes int64) bool {
	if bytes > t.maxBytes {
		t.stop(&Stopped{Bytes: t.maxBytes})
		return false
	}
	t.memory -= bytes / bytesPerStep
	t.ask -= bytes / usualStepBytes
	t.next = min(t.next, t.memory, t.ask)
	return t.steps < t.next || t.review(bytes)
}

// review looks at the limits more closely; more bytes are about to be made.
func (t *meter) review(more int64) bool {
	if t.stopped != nil {
		return false
	}
	if t.steps >= t.maxSteps {
		t.stop(&Stopped{Steps: t.maxSteps})
		return false
	}
	if !t.reserve() {
		t.stop(&Stopped{Bytes: t.maxBytes})
		return false
	}
	if t.steps >= t.memory {
		held, steps := t.measure()
		held += t.buffers + more
		t.steps += steps
		if held > t.maxBytes {
			t.stop(&Stopped{Bytes: t.maxBytes})
			return false
		}
		// Who is near the limit is not measured all the time.
		t.memory = t.steps + max(t.maxBytes-held, t.maxBytes/8)/bytesPerStep
	}
	t.next = min(t.maxSteps, t.memory, t.ask)
	return true
}

func (t *meter) stop(why *Stopped) {
	t.stopped = why
	t.next = 0 // from now on each step comes to review
}

// Err is why Done has ended.
func (t *meter) Err() error {
	if t.stopped == nil {
		return nil
	}
	return t.stopped
}

// Deadline is there for the interface: no clock stops a script.
func (t *meter) Deadline() (time.Time, bool) { return time.Time{}, false }

// Value is there for the interface.
func (t *meter) Value(any) any { return nil }
