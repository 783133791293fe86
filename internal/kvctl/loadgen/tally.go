package loadgen

import (
	"errors"
	"maps"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Tally holds the results of attempts. It is not safe for concurrent use.
type Tally struct {
	Reads, Writes Counts // a deletion is a write
	Missing       uint64 // reads of nonexistent keys
	Redirected    uint64 // redirects followed
	// Errors counts failures by error prefix, or as "connection" if there was no reply. ErrorSamples has an example of each.
	Errors       map[string]uint64
	ErrorSamples map[string]string
}

// Counts holds the results of the reads or of the writes.
type Counts struct {
	// Latencies has the microseconds from Due to Ended of each command that succeeded, up to an hour, with three significant digits.
	Latencies *hdr.Histogram
	Refused   uint64 // includes Unsent
	Unknown   uint64
}

// NewTally returns an empty tally, which takes about 400 kB.
func NewTally() *Tally {
	return &Tally{
		Reads: Counts{Latencies: newHistogram()}, Writes: Counts{Latencies: newHistogram()},
		Errors: make(map[string]uint64), ErrorSamples: make(map[string]string),
	}
}

func newHistogram() *hdr.Histogram { return hdr.New(1, time.Hour.Microseconds(), 3) }

// Record adds the last attempt of each command.
func (t *Tally) Record(batch []*Command) {
	for _, c := range batch {
		counts := &t.Writes
		if c.Kind == Read {
			counts = &t.Reads
		}
		t.Redirected += uint64(c.Redirects)
		switch c.Outcome {
		case Succeeded:
			micros := min(max((c.Ended-c.Due).Microseconds(), 1), counts.Latencies.HighestTrackableValue())
			_ = counts.Latencies.RecordValue(micros) // in range
			if c.Missing {
				t.Missing++
			}
		case Unknown:
			counts.Unknown++
			t.recordError(c.Err)
		default:
			counts.Refused++
			t.recordError(c.Err)
		}
	}
}

func (t *Tally) recordError(err error) {
	word := "connection"
	if reply, ok := errors.AsType[respclient.ServerError](err); ok {
		word, err = reply.Prefix(), reply
	}
	t.Errors[word]++
	if t.ErrorSamples[word] == "" {
		t.ErrorSamples[word] = err.Error()
	}
}

// MoveTo adds the results to another tally and empties t.
func (t *Tally) MoveTo(to *Tally) {
	t.Reads.moveTo(&to.Reads)
	t.Writes.moveTo(&to.Writes)
	to.Missing += t.Missing
	to.Redirected += t.Redirected
	t.Missing, t.Redirected = 0, 0
	for word, n := range t.Errors {
		to.Errors[word] += n
	}
	clear(t.Errors)
	maps.Copy(to.ErrorSamples, t.ErrorSamples)
	clear(t.ErrorSamples)
}

func (c *Counts) moveTo(to *Counts) {
	to.Latencies.Merge(c.Latencies)
	c.Latencies.Reset()
	to.Refused += c.Refused
	to.Unknown += c.Unknown
	c.Refused, c.Unknown = 0, 0
}

// Succeeded returns the number of commands that succeeded.
func (c *Counts) Succeeded() uint64 { return uint64(c.Latencies.TotalCount()) }

// Latency summarizes a latency distribution, in milliseconds.
type Latency struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
}

// Latency summarizes the latencies of the reads and the writes together.
func (t *Tally) Latency() Latency {
	both := Counts{Latencies: newHistogram()}
	both.Latencies.Merge(t.Reads.Latencies)
	both.Latencies.Merge(t.Writes.Latencies)
	return both.Latency()
}

// Latency summarizes the latencies.
func (c *Counts) Latency() Latency {
	h := c.Latencies
	at := func(percent float64) float64 { return float64(h.ValueAtQuantile(percent)) / 1e3 }
	return Latency{Mean: h.Mean() / 1e3, P50: at(50), P90: at(90), P99: at(99), P999: at(99.9), Max: at(100)}
}
