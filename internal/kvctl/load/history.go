package load

import (
	"fmt"
	"time"
)

// history holds the recent events of each key that has had a failed attempt, to help diagnose violations and late
// writes. Other keys use no memory.
type history map[int][]event // by register

// event is one attempt or one observed value.
type event struct {
	kind             Kind
	seq              uint64 // the sequence number written or read
	outcome          outcome
	startedAt, ended time.Time // of the attempt
	address          string
	err              error // nil after a success
}

// maxEvents is the number of events kept per key.
const maxEvents = 16

// add records e if it is a failure or the register already has a history.
func (h history) add(register int, e event) {
	events, failed := h[register]
	if !failed && e.outcome == succeeded {
		return
	}
	if len(events) == maxEvents {
		events = append(events[:0], events[1:]...)
	}
	h[register] = append(events, e)
}

// format returns the events of a register as text, oldest first.
func (h history) format(register int) []string {
	var lines []string
	for _, e := range h[register] {
		const clock = "15:04:05.000000"
		line := fmt.Sprintf("%s to %s: %s %d: ", e.startedAt.Format(clock), e.ended.Format(clock), e.kind, e.seq)
		switch e.outcome {
		case succeeded:
			line += "succeeded"
		case refused:
			line += "rejected"
		case unknown:
			line += "outcome unknown"
		}
		if e.address != "" {
			line += " at " + e.address
		}
		if e.err != nil {
			line += ": " + e.err.Error()
		}
		lines = append(lines, line)
	}
	return lines
}
