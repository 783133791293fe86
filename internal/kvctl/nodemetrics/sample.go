// Package nodemetrics scrapes the metrics of nodes and computes rates between two samples.
package nodemetrics

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/ringkv/ringkv/internal/nodehttp"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Sample is the metrics of one node at one moment.
type Sample struct {
	At       time.Time
	families map[string]*dto.MetricFamily
}

// maxBytes limits the size of a metrics response.
const maxBytes = 8 << 20

// Read scrapes a node's metrics port (host:port), with a login if it is set.
func Read(ctx context.Context, address string, l respclient.Login) (*Sample, error) {
	node := nodehttp.Caller{URL: "http://" + address, User: l.User, Password: l.Password}
	body, err := node.Open(ctx, http.MethodGet, "/metrics", nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return Parse(io.LimitReader(body, maxBytes), time.Now())
}

// Parse parses the Prometheus text format.
func Parse(r io.Reader, at time.Time) (*Sample, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(r)
	if err != nil {
		return nil, fmt.Errorf("parse metrics: %w", err)
	}
	return &Sample{At: at, families: families}, nil
}

// NewSample returns the sample for metrics that were gathered in this process.
func NewSample(families []*dto.MetricFamily, at time.Time) *Sample {
	s := &Sample{At: at, families: map[string]*dto.MetricFamily{}}
	for _, f := range families {
		s.families[f.GetName()] = f
	}
	return s
}

// Sum adds up a counter or gauge over its labels.
func (s *Sample) Sum(name string) (v float64) {
	for _, m := range s.families[name].GetMetric() {
		v += m.GetCounter().GetValue() + m.GetGauge().GetValue()
	}
	return v
}

// Rates holds the per-second rates between two samples.
type Rates struct {
	Seconds     float64 `json:"seconds"`
	Reads       float64 `json:"reads"` // commands
	Writes      float64 `json:"writes"`
	Others      float64 `json:"others"`
	Errors      float64 `json:"errors"`
	P50         float64 `json:"p50Millis"` // of all commands; 0 without any
	P99         float64 `json:"p99Millis"`
	Clients     int     `json:"clients"` // connected now
	Syncs       float64 `json:"syncs"`   // of the log
	SyncMillis  float64 `json:"syncMillis"`
	LogBytes    float64 `json:"logBytes"` // written to the log
	InBytes     float64 `json:"inBytes"`  // from clients
	OutBytes    float64 `json:"outBytes"`
	Snapshots   float64 `json:"snapshotBytes"`    // sent to other nodes
	ApplyBehind int     `json:"applyLagEntries"`  // current value
	Forwards    int     `json:"forwardsUnderWay"` // current value
}

// Between returns the rates between two samples. kind classifies a command as "read", "write" or anything else. A
// counter that decreased because the node restarted counts from zero.
func Between(before, after *Sample, kind func(command string) string) Rates {
	r := Rates{Seconds: after.At.Sub(before.At).Seconds()}
	rate := func(name string) float64 { return counterDelta(before.Sum(name), after.Sum(name)) / r.Seconds }
	if r.Seconds <= 0 {
		return Rates{}
	}
	r.Errors = rate("ringkv_resp_command_errors_total")
	r.Clients = int(after.Sum("ringkv_resp_connections"))
	r.Syncs = rate("ringkv_log_syncs_total")
	if r.Syncs > 0 {
		r.SyncMillis = 1e3 * rate("ringkv_log_sync_seconds_total") / r.Syncs
	}
	r.LogBytes = rate("ringkv_log_written_bytes_total")
	r.InBytes, r.OutBytes = rate("ringkv_resp_read_bytes_total"), rate("ringkv_resp_written_bytes_total")
	r.Snapshots = rate("ringkv_snapshot_sent_bytes_total")
	r.ApplyBehind, r.Forwards = int(after.Sum("ringkv_apply_lag_entries")), int(after.Sum("ringkv_forwards_open"))

	all := map[float64]float64{} // non-cumulative counts by upper bound
	was := histograms(before)
	for command, now := range histograms(after) {
		calls := counterDelta(was[command].count, now.count)
		switch kind(command) {
		case "read":
			r.Reads += calls / r.Seconds
		case "write":
			r.Writes += calls / r.Seconds
		default:
			r.Others += calls / r.Seconds
		}
		restarted := now.count < was[command].count
		below := 0.0
		for _, le := range now.upperBounds() {
			n := now.buckets[le]
			if !restarted {
				n -= was[command].buckets[le]
			}
			all[le] += n - below
			below = n
		}
		all[math.Inf(1)] += calls - below
	}
	r.P50, r.P99 = quantile(all, 0.50), quantile(all, 0.99)
	return r
}

func counterDelta(before, after float64) float64 {
	if after < before {
		return after
	}
	return after - before
}

// histogram is the latency distribution of one command. buckets holds cumulative counts by upper bound in seconds.
type histogram struct {
	count   float64
	buckets map[float64]float64
}

func (h histogram) upperBounds() []float64 {
	var ends []float64
	for le := range h.buckets {
		ends = append(ends, le)
	}
	slices.Sort(ends)
	return ends
}

func histograms(s *Sample) map[string]histogram {
	out := map[string]histogram{}
	for _, m := range s.families["ringkv_resp_command_seconds"].GetMetric() {
		h := histogram{count: float64(m.GetHistogram().GetSampleCount()), buckets: map[float64]float64{}}
		for _, b := range m.GetHistogram().GetBucket() {
			if !math.IsInf(b.GetUpperBound(), 1) {
				h.buckets[b.GetUpperBound()] = float64(b.GetCumulativeCount())
			}
		}
		for _, l := range m.GetLabel() {
			if l.GetName() == "command" {
				out[l.GetValue()] = h
			}
		}
	}
	return out
}

// quantile returns the upper bound, in milliseconds, of the bucket that contains quantile q. For the +Inf bucket it
// returns the largest finite bound.
func quantile(calls map[float64]float64, q float64) float64 {
	var ends []float64
	total := 0.0
	for le, n := range calls {
		ends = append(ends, le)
		total += n
	}
	slices.Sort(ends)
	if total == 0 {
		return 0
	}
	sum, largest := 0.0, 0.0
	for _, le := range ends {
		if sum += calls[le]; math.IsInf(le, 1) {
			break
		}
		if largest = le; sum >= q*total {
			break
		}
	}
	return 1e3 * largest
}
