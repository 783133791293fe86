package load

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Fault classifies an incorrect reply.
type Fault string

// The faults. FaultOlder is a stale read if seen during the run, and a lost write if seen in the final verification.
const (
	FaultOlder   Fault = "older"   // no value, or one that a later acknowledged or seen write had replaced
	FaultRefused Fault = "refused" // the value of a write that the server had refused
	FaultForeign Fault = "foreign" // a value that was never written to this key

	// FaultLate is legal but suspicious: a write with an unknown outcome was observed after a later write had been
	// acknowledged.
	FaultLate Fault = "late"
)

// Violation is a reply that no linearizable store could give, or a late arrival.
type Violation struct {
	Fault   Fault     `json:"fault"`
	Key     string    `json:"key"`
	Address string    `json:"address"` // of the node that replied
	At      time.Time `json:"at"`
	// Expected lists the valid sequence numbers: the last known write, then the writes with an unknown outcome. 0 means
	// no value.
	Expected []uint64 `json:"expected"`
	// Found is the value as it was read, shortened; "(none)" if there was none.
	Found string `json:"found"`
	// History lists the key's recent events, oldest first and ending with this read. It is empty if no attempt on the
	// key has failed.
	History []string `json:"history,omitempty"`
}

// String returns a human-readable description.
func (v Violation) String() string {
	want := make([]string, len(v.Expected))
	for i, seq := range v.Expected {
		want[i] = fmt.Sprintf("write %d", seq)
		if seq == 0 {
			want[i] = "no value"
		}
	}
	return fmt.Sprintf("%s at %s: expected %s, found %s (%s)", v.Key, v.Address, strings.Join(want, " or "), v.Found, v.Fault)
}

// Violations counts incorrect replies and keeps the first few.
type Violations struct {
	Older   uint64 `json:"older"`
	Refused uint64 `json:"refused"`
	Foreign uint64 `json:"foreign"`
	// Samples are the first violations, at most one for each key.
	Samples []Violation `json:"samples,omitempty"`
}

// Total returns the number of incorrect replies.
func (v *Violations) Total() uint64 { return v.Older + v.Refused + v.Foreign }

// maxSamples limits the number of violations that are kept.
const maxSamples = 10

func (v *Violations) add(n Violation) {
	switch n.Fault {
	case FaultOlder:
		v.Older++
	case FaultRefused:
		v.Refused++
	case FaultForeign:
		v.Foreign++
	}
	v.Samples = addSample(v.Samples, n)
}

// addSample keeps the first samples, one for each key.
func addSample(samples []Violation, n Violation) []Violation {
	if len(samples) == maxSamples || slices.ContainsFunc(samples, func(s Violation) bool { return s.Key == n.Key }) {
		return samples
	}
	return append(samples, n)
}

// shorten quotes a value for a message, truncating it if it is long.
func shorten(value []byte) string {
	const most = 60
	if len(value) <= most {
		return fmt.Sprintf("%q", value)
	}
	return fmt.Sprintf("%q... (%d bytes)", value[:most], len(value))
}
