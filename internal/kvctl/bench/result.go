package bench

import (
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// Result is the result of a benchmark. It can be encoded as JSON.
type Result struct {
	Options    Options   `json:"options"`
	Started    time.Time `json:"started"`
	Seconds    float64   `json:"seconds"`
	Operations uint64    `json:"operations"` // successful operations
	PerSecond  float64   `json:"perSecond"`
	Failed     uint64    `json:"failed"`
	// Errors counts failures by error prefix, and ErrorSamples has an example of each.
	Errors       map[string]uint64 `json:"errors,omitempty"`
	ErrorSamples map[string]string `json:"errorSamples,omitempty"`
	Missing      uint64            `json:"missing"`    // reads of nonexistent keys
	Redirected   uint64            `json:"redirected"` // MOVED redirects followed in cluster mode
	// LongestGap is the longest time in milliseconds that any connection went without a successful reply. In a closed
	// loop this is the longest outage that a client saw.
	LongestGap float64    `json:"longestGapMillis"`
	Reads      KindResult `json:"reads"`
	Writes     KindResult `json:"writes"`
	Timeline   []Second   `json:"timeline"`
}

// KindResult is the result of the reads or of the writes.
type KindResult struct {
	Count   uint64          `json:"count"`
	Latency loadgen.Latency `json:"latency"`
	// Percentiles are points of the cumulative distribution, and Histogram lists the non-empty buckets.
	Percentiles []Percentile `json:"percentiles,omitempty"`
	Histogram   []Bucket     `json:"histogram,omitempty"`
}

// Percentile states that Percent (0 to 100) of the operations took at most Millis.
type Percentile struct {
	Percent float64 `json:"percent"`
	Millis  float64 `json:"millis"`
}

// Bucket counts the operations that took between From and To milliseconds.
type Bucket struct {
	From  float64 `json:"from"`
	To    float64 `json:"to"`
	Count uint64  `json:"count"`
}

// Second holds the results of a one-second interval.
type Second struct {
	At        float64         `json:"at"` // its end, in seconds since the start
	Reads     uint64          `json:"reads"`
	Writes    uint64          `json:"writes"`
	PerSecond float64         `json:"perSecond"`
	Latency   loadgen.Latency `json:"latency"`
}

func (r *Result) firstError() string {
	for _, text := range r.ErrorSamples {
		return text
	}
	return ""
}

func millis(micros int64) float64 { return float64(micros) / 1e3 }

func kindResult(c *loadgen.Counts) KindResult {
	r := KindResult{Count: c.Succeeded(), Latency: c.Latency()}
	if r.Count == 0 {
		return r
	}
	for _, b := range c.Latencies.CumulativeDistributionWithTicks(5) {
		r.Percentiles = append(r.Percentiles, Percentile{Percent: b.Quantile, Millis: millis(b.ValueAt)})
	}
	for _, b := range c.Latencies.Distribution() {
		if b.Count > 0 {
			r.Histogram = append(r.Histogram, Bucket{From: millis(b.From), To: millis(b.To), Count: uint64(b.Count)})
		}
	}
	return r
}
