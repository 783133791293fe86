package load

import (
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// Millis is a duration in milliseconds, encoded in JSON as a number.
type Millis float64

// MillisOf converts d to Millis.
func MillisOf(d time.Duration) Millis { return Millis(d.Seconds() * 1e3) }

// Duration converts m to a time.Duration.
func (m Millis) Duration() time.Duration { return time.Duration(float64(m) * 1e6) }

// Rounded formats m as a duration, rounded according to its magnitude.
func (m Millis) Rounded() string {
	d := m.Duration()
	switch {
	case d >= time.Second:
		return d.Round(10 * time.Millisecond).String()
	case d >= 10*time.Millisecond:
		return d.Round(time.Millisecond).String()
	default:
		return d.Round(10 * time.Microsecond).String()
	}
}

// Stats is a snapshot of a Load's statistics.
type Stats struct {
	Started time.Time `json:"started"`
	Running bool      `json:"running"` // Fill or Run is active
	Prefix  string    `json:"prefix"`  // of all keys
	Keys    int       `json:"keys"`    // configured number, written or not
	// Written is the number of keys with at least one acknowledged write.
	Written int `json:"written"`
	// Late counts writes of unknown outcome that were seen only after a later
	// write had been acknowledged. See the package comment.
	Late        uint64      `json:"late"`
	LateSamples []Violation `json:"lateSamples,omitempty"`
	Violations  Violations  `json:"violations"`
	// LastError is the error of the most recent failed attempt, if any.
	LastError string `json:"lastError,omitempty"`
	// Total covers everything since New; Phases breaks it down.
	Total  PhaseStats   `json:"total"`
	Phases []PhaseStats `json:"phases"`
}

// Phase returns the newest phase of that name, or nil.
func (s Stats) Phase(name string) *PhaseStats {
	for i := len(s.Phases) - 1; i >= 0; i-- {
		if s.Phases[i].Name == name {
			return &s.Phases[i]
		}
	}
	return nil
}

// PhaseStats holds the statistics of one phase.
type PhaseStats struct {
	Name    string         `json:"name"`
	Started time.Time      `json:"started"`
	Millis  Millis         `json:"millis"` // its duration, so far if it is current
	Reads   OperationStats `json:"reads"`
	Writes  OperationStats `json:"writes"`
}

// LongestPause is the longer of the pauses of reads and writes.
func (p *PhaseStats) LongestPause() Pause {
	if p.Reads.Pause.Millis > p.Writes.Pause.Millis {
		return p.Reads.Pause
	}
	return p.Writes.Pause
}

func (p *PhaseStats) of(kind loadgen.Kind) *OperationStats {
	if kind == loadgen.Read {
		return &p.Reads
	}
	return &p.Writes
}

// summarize sets the duration of the phase, and the statistics that its tally has.
func (p *PhaseStats) summarize(t *loadgen.Tally, now time.Time) {
	p.Millis = MillisOf(now.Sub(p.Started))
	p.Reads.summarize(&t.Reads)
	p.Writes.summarize(&t.Writes)
}

// OperationStats holds the statistics of one kind of operation.
type OperationStats struct {
	Succeeded uint64 `json:"succeeded"` // operations; a write counts once it is acknowledged
	// Refused and Unknown count attempts that did not succeed.
	Refused uint64 `json:"refused"`
	Unknown uint64 `json:"unknown"`
	// Abandoned operations had not succeeded when Fill or Run was told to stop.
	Abandoned uint64 `json:"abandoned"`
	// Pause is the slowest operation, including retries. It counts in full for every phase that covers at least a tenth
	// of it, so that a pause across a phase boundary does not look like two short ones.
	Pause Pause `json:"pause"`
	// Gap is the longest time in which no worker had a success.
	Gap Pause `json:"gap"`
	// Latency covers the operations that succeeded, retries included.
	Latency loadgen.Latency `json:"latency"`
}

func (s *OperationStats) summarize(c *loadgen.Counts) {
	s.Succeeded, s.Latency = c.Succeeded(), c.Latency()
	s.Refused, s.Unknown = c.Refused, c.Unknown
}

// Pause is a duration and its start time.
type Pause struct {
	Millis Millis    `json:"millis"`
	At     time.Time `json:"at,omitzero"`
	// Key is one of the operation's keys. It is empty for a gap.
	Key string `json:"key,omitempty"`
	// Failures describes the operation's first failed attempts. It is empty if the operation only waited for a reply.
	Failures string `json:"setbacks,omitempty"`
}

// Verification is the result of reading every key back.
type Verification struct {
	// Acknowledged is the number of keys that must have a value, because a write was acknowledged or observed.
	Acknowledged int `json:"acknowledged"`
	// Read is the number of keys that were read back, out of Keys.
	Read int `json:"read"`
	Keys int `json:"keys"`
	// Lost is the number of keys without a value, or with one that is older than
	// the last acknowledged one.
	Lost int `json:"lost"`
	// Wrong is the number of keys with a value that was refused or never written.
	Wrong int `json:"wrong"`
	// Late is the number of keys that hold a write of unknown outcome which came
	// after a later one had been acknowledged.
	Late int `json:"late"`
	// Samples are the first lost, wrong and late keys.
	Samples []Violation `json:"samples,omitempty"`
	// LastError is the reason why some keys could not be read, if any.
	LastError string `json:"lastError,omitempty"`
}

// OK reports whether every key was read and had a correct value.
func (v *Verification) OK() bool { return v.Read == v.Keys && v.Lost == 0 && v.Wrong == 0 }

// Report is the final result of a load.
type Report struct {
	OK           bool          `json:"ok"`
	Verification *Verification `json:"verification"` // nil if the keys were not read back
	Stats        Stats         `json:"stats"`
}

// NewReport combines statistics and a verification. The report is OK if there were no violations and v is non-nil and
// OK.
func NewReport(s Stats, v *Verification) Report {
	return Report{OK: v != nil && v.OK() && s.Violations.Total() == 0, Verification: v, Stats: s}
}
