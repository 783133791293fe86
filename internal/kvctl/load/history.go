package load

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// history holds the recent events of each key that has had a failed attempt, to help diagnose violations and late
// writes. Other keys use no memory.
type history map[int][]event // by the number of the key

// event is one attempt.
type event struct {
	kind             loadgen.Kind
	seq              uint64 // the sequence number written or read
	outcome          loadgen.Outcome
	startedAt, ended time.Time
	address          string
	err              error // nil after a success
}

// maxEvents is the number of events kept per key.
const maxEvents = 16

// add records the attempt that has just ended, if it is a failure or the key already has a history.
func (h history) add(c *loadgen.Command, seq uint64, startedAt time.Time) {
	events, failed := h[c.Number]
	if c.Outcome == loadgen.Unsent || (!failed && !c.Failed()) {
		return
	}
	if len(events) == maxEvents {
		events = append(events[:0], events[1:]...)
	}
	h[c.Number] = append(events, event{c.Kind, seq, c.Outcome, startedAt, time.Now(), c.Address, c.Err})
}

// format returns the events of a key as text, oldest first.
func (h history) format(key int) []string {
	var lines []string
	for _, e := range h[key] {
		const clock = "15:04:05.000000"
		line := fmt.Sprintf("%s to %s: %s %d: %s at %s", e.startedAt.Format(clock), e.ended.Format(clock), e.kind, e.seq, e.outcome, e.address)
		if e.err != nil {
			line += ": " + e.err.Error()
		}
		lines = append(lines, line)
	}
	return lines
}
