package lua

import (
	"fmt"
	"math"
	"time"
)

const (
	// DefaultSteps is the default step limit of a script, a few seconds of work.
	DefaultSteps = 50_000_000
	// DefaultBytes is the default memory limit of a script.
	DefaultBytes = 64 << 20

	// bytesPerStep is the most that one step allocates (a table with one field), apart from strings, which are charged
	// separately.
	bytesPerStep = 200

	// A script first reserves memory from the node's budget when its estimated usage, at usualStepBytes per step,
	// reaches firstReservation. Each reservation is four times the previous one.
	firstReservation = 2 << 20
	usualStepBytes   = 40

	// Library operations cost as many steps as would take about the same time; see BenchmarkStep.
	tableSteps = 10 // creating a table
	errorSteps = 40 // catching an error
)

// Stopped is the error for a script that exceeded its step or memory limit.
type Stopped struct {
	Steps int64 // the step limit if it was exceeded, or 0
	Bytes int64 // the memory limit if it was exceeded, or 0
}

// Error returns the error reply for the client.
func (s *Stopped) Error() string {
	if s.Steps > 0 {
		return fmt.Sprintf("ERR Script stopped after %d steps, and nothing that it wrote is kept: do less in one script", s.Steps)
	}
	return fmt.Sprintf("ERR Script stopped because it needs more than %d MiB of memory, and nothing that it wrote is kept: "+
		"read and build less in one script", s.Bytes>>20)
}

// meter enforces a script's step and memory limits. It implements context.Context because the interpreter calls Done
// before each instruction.
//
// Memory is estimated as the script runs: strings by their length and everything else by steps. Reachable memory is
// measured only when the estimate reaches the limit, and the script continues if the measurement is within it.
type meter struct {
	machine   *Machine // see machineOf
	steps     int64
	maxSteps  int64
	maxBytes  int64
	measureAt int64 // step at which memory is next measured
	checkAt   int64 // minimum of maxSteps, measureAt and reserveAt
	buffers   int64 // bytes in buffers under construction
	measure   func() (bytes, steps int64)
	stopped   *Stopped

	budget    Budget // may be nil
	reserved  int64  // bytes reserved from the budget
	reserveAt int64  // step at which the estimate outgrows the reservation
}

// Budget grants memory to scripts. It does not affect their step counts.
type Budget interface {
	// ReserveWork reserves more bytes, toward a total of at most most bytes. Returning false stops the script.
	ReserveWork(more, most int64) bool
}

func (t *meter) start(steps, bytes int64, budget Budget, measure func() (bytes, steps int64)) {
	*t = meter{machine: t.machine, maxSteps: steps, maxBytes: bytes, measure: measure, measureAt: bytes / bytesPerStep}
	if t.reserveAt = math.MaxInt64; budget != nil {
		t.budget, t.reserveAt = budget, firstReservation/usualStepBytes
	}
	t.checkAt = min(t.maxSteps, t.measureAt, t.reserveAt)
}

// reserve extends the reservation to cover the script's estimated usage and reports whether the script may continue.
func (t *meter) reserve() bool {
	most := t.maxBytes + t.maxBytes/2 // allow for garbage from growing tables and strings
	for t.steps >= t.reserveAt {
		covered := max(t.reserved, firstReservation)
		total := min(4*covered, most)
		if !t.budget.ReserveWork(total-t.reserved, most) {
			return false
		}
		if t.reserved, t.reserveAt = total, t.reserveAt+(total-covered)/usualStepBytes; total == most {
			t.reserveAt = math.MaxInt64
		}
	}
	return true
}

var closedChan = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Done counts a step and returns a closed channel if the script must stop.
func (t *meter) Done() <-chan struct{} {
	if t.steps++; t.steps < t.checkAt {
		return nil
	}
	if t.checkLimits(0) {
		return nil
	}
	return closedChan
}

// chargeSteps adds steps and reports whether the script may continue.
func (t *meter) chargeSteps(steps int64) bool {
	t.steps += steps
	return t.steps < t.checkAt || t.checkLimits(0)
}

// chargeBytes charges for a string before it is allocated and reports whether the script may continue.
func (t *meter) chargeBytes(bytes int64) bool {
	if bytes > t.maxBytes {
		t.stop(&Stopped{Bytes: t.maxBytes})
		return false
	}
	t.measureAt -= bytes / bytesPerStep
	t.reserveAt -= bytes / usualStepBytes
	t.checkAt = min(t.checkAt, t.measureAt, t.reserveAt)
	return t.steps < t.checkAt || t.checkLimits(bytes)
}

// checkLimits is the slow path of the limit checks. It reports whether the script may continue and allocate more bytes.
func (t *meter) checkLimits(more int64) bool {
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
	if t.steps >= t.measureAt {
		held, steps := t.measure()
		held += t.buffers + more
		t.steps += steps
		if held > t.maxBytes {
			t.stop(&Stopped{Bytes: t.maxBytes})
			return false
		}
		// Leave a minimum interval, so that a script near its limit is not measured constantly.
		t.measureAt = t.steps + max(t.maxBytes-held, t.maxBytes/8)/bytesPerStep
	}
	t.checkAt = min(t.maxSteps, t.measureAt, t.reserveAt)
	return true
}

func (t *meter) stop(why *Stopped) {
	t.stopped = why
	t.checkAt = 0 // every later step calls checkLimits
}

// Err returns the reason the script was stopped, or nil.
func (t *meter) Err() error {
	if t.stopped == nil {
		return nil
	}
	return t.stopped
}

// Deadline implements context.Context. Scripts have no time limit.
func (t *meter) Deadline() (time.Time, bool) { return time.Time{}, false }

// Value implements context.Context.
func (t *meter) Value(any) any { return nil }
