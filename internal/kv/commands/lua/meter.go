package lua

import (
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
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

// meter enforces a script's step and memory limits.
//
// Memory is estimated as the script runs: strings by their length and everything else by steps. Reachable memory is
// measured only when the estimate reaches the limit, and the script continues if the measurement is within it.
type meter struct {
	vm.Meter  // CheckAt is the minimum of maxSteps, measureAt and reserveAt
	maxSteps  int64
	maxBytes  int64
	measureAt int64 // step at which memory is next measured
	buffers   int64 // bytes in buffers under construction
	measure   func() (bytes, steps int64)
	stopped   *Stopped
	checks    int // calls of checkLimits

	budget    Budget // may be nil
	reserved  int64  // bytes reserved from the budget
	reserveAt int64  // step at which the estimate outgrows the reservation
}

// Budget grants memory to scripts. It does not affect their step counts.
type Budget interface {
	// ReserveWork reserves more bytes, toward a total of at most most bytes. Returning false stops the script.
	ReserveWork(more, most int64) bool
}

func (m *meter) start(steps, bytes int64, budget Budget) {
	*m = meter{maxSteps: steps, maxBytes: bytes, measure: m.measure, measureAt: bytes / bytesPerStep}
	if m.reserveAt = math.MaxInt64; budget != nil {
		m.budget, m.reserveAt = budget, firstReservation/usualStepBytes
	}
	m.CheckAt = min(m.maxSteps, m.measureAt, m.reserveAt)
}

// reserve extends the reservation to cover the script's estimated usage and reports whether the script may continue.
func (m *meter) reserve() bool {
	most := m.maxBytes + m.maxBytes/2 // allow for garbage from growing tables and strings
	for m.Steps >= m.reserveAt {
		covered := max(m.reserved, firstReservation)
		total := min(4*covered, most)
		if !m.budget.ReserveWork(total-m.reserved, most) {
			return false
		}
		if m.reserved, m.reserveAt = total, m.reserveAt+(total-covered)/usualStepBytes; total == most {
			m.reserveAt = math.MaxInt64
		}
	}
	return true
}

// chargeSteps adds steps and reports whether the script may continue.
func (m *meter) chargeSteps(steps int64) bool {
	m.Steps += steps
	return m.Steps < m.CheckAt || m.checkLimits(0)
}

// chargeBytes charges for a string before it is allocated and reports whether the script may continue.
func (m *meter) chargeBytes(bytes int64) bool {
	if bytes > m.maxBytes {
		m.stop(&Stopped{Bytes: m.maxBytes})
		return false
	}
	m.measureAt -= bytes / bytesPerStep
	m.reserveAt -= bytes / usualStepBytes
	m.CheckAt = min(m.CheckAt, m.measureAt, m.reserveAt)
	return m.Steps < m.CheckAt || m.checkLimits(bytes)
}

// checkLimits is the slow path of the limit checks. It reports whether the script may continue and allocate more bytes.
func (m *meter) checkLimits(more int64) bool {
	m.checks++
	if m.stopped != nil {
		return false
	}
	if m.Steps >= m.maxSteps {
		m.stop(&Stopped{Steps: m.maxSteps})
		return false
	}
	if !m.reserve() {
		m.stop(&Stopped{Bytes: m.maxBytes})
		return false
	}
	if m.Steps >= m.measureAt {
		held, steps := m.measure()
		held += m.buffers + more
		m.Steps += steps
		if held > m.maxBytes {
			m.stop(&Stopped{Bytes: m.maxBytes})
			return false
		}
		// Leave a minimum interval, so that a script near its limit is not measured constantly.
		m.measureAt = m.Steps + max(m.maxBytes-held, m.maxBytes/8)/bytesPerStep
	}
	m.CheckAt = min(m.maxSteps, m.measureAt, m.reserveAt)
	return true
}

// usage is what some code has added to a meter's steps, and by how much its strings have advanced the next checks.
type usage struct{ steps, measureEarlier, reserveEarlier int64 }

// usageSince returns false if a limit has been checked meanwhile, because the effect of that depends on the limits.
func (m *meter) usageSince(before *meter) (_ usage, ok bool) {
	return usage{m.Steps - before.Steps, before.measureAt - m.measureAt, before.reserveAt - m.reserveAt}, m.checks == before.checks
}

// repeat has the effect of running code with the given usage. If that would check a limit, it does nothing and returns false.
func (m *meter) repeat(u usage) bool {
	next := *m
	next.Steps += u.steps
	next.measureAt -= u.measureEarlier
	next.reserveAt -= u.reserveEarlier
	next.CheckAt = min(next.CheckAt, next.measureAt, next.reserveAt)
	if next.Steps >= next.CheckAt {
		return false
	}
	*m = next
	return true
}

func (m *meter) stop(why *Stopped) {
	m.stopped = why
	m.CheckAt = 0 // every later step calls checkLimits
}
