package tiering

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var (
	descBytes = prometheus.NewDesc("ringkv_tier_bytes",
		"Size of the value files, by state: live or dead.", []string{"state"}, nil)
	descLimit = prometheus.NewDesc("ringkv_tier_limit_bytes",
		"Size up to which the value files may grow.", nil, nil)
	descKeyBytes = prometheus.NewDesc("ringkv_tier_key_bytes",
		"Memory that tiering cannot free: the index, and the stubs of cold values.", nil, nil)
	descReads = prometheus.NewDesc("ringkv_tier_reads_total",
		"Cold values that commands have read.", nil, nil)
	descBlocking = prometheus.NewDesc("ringkv_tier_blocking_reads_total",
		"Cold values that were read while their partition was locked.", nil, nil)
	descWritten = prometheus.NewDesc("ringkv_tier_written_bytes_total",
		"Bytes written to value files, by cause: spill or clean.", []string{"cause"}, nil)
	descPaused = prometheus.NewDesc("ringkv_apply_paused_seconds_total",
		"Time for which replicas have waited for the cold values of a log entry.", nil, nil)
)

type metrics struct {
	readSeconds      prometheus.Histogram
	spilled, cleaned atomic.Uint64
	paused           atomic.Int64 // nanoseconds
}

func newReadSeconds() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "ringkv_tier_read_seconds", Help: "Time that a read or a log entry waits for a batch of cold values.",
		Buckets: prometheus.ExponentialBuckets(50e-6, 4, 9),
	})
}

// Status describes the node's value files. It returns nil if s is nil.
func (s *Service) Status() *cluster.TierStatus {
	if s == nil {
		return nil
	}
	status := &cluster.TierStatus{
		Enabled: s.config.Enabled, Full: s.isFull.Load(), FileBytes: uint64(s.files.Bytes()), FileLimit: uint64(s.limit.Load()),
		Reads: s.volume.Reads.Load(), BlockingReads: s.volume.BlockingReads.Load(),
	}
	for _, r := range s.config.Replicas.All() {
		u := usageOf(target{r, r.State()})
		status.ColdKeys += uint64(u.ColdKeys)
		status.ColdBytes += uint64(u.ColdBytes)
		status.KeyBytes += uint64(u.KeyBytes)
	}
	return status
}

// Collect emits the metrics of tiering. It does nothing if s is nil.
func (s *Service) Collect(ch chan<- prometheus.Metric) {
	status := s.Status()
	if status == nil {
		return
	}
	emit := func(d *prometheus.Desc, t prometheus.ValueType, value uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, t, float64(value), labels...)
	}
	live := min(status.ColdBytes, status.FileBytes)
	emit(descBytes, prometheus.GaugeValue, live, "live")
	emit(descBytes, prometheus.GaugeValue, status.FileBytes-live, "dead")
	emit(descLimit, prometheus.GaugeValue, status.FileLimit)
	emit(descKeyBytes, prometheus.GaugeValue, status.KeyBytes)
	emit(descReads, prometheus.CounterValue, status.Reads)
	emit(descBlocking, prometheus.CounterValue, status.BlockingReads)
	emit(descWritten, prometheus.CounterValue, s.metrics.spilled.Load(), "spill")
	emit(descWritten, prometheus.CounterValue, s.metrics.cleaned.Load(), "clean")
	ch <- prometheus.MustNewConstMetric(descPaused, prometheus.CounterValue, time.Duration(s.metrics.paused.Load()).Seconds())
	ch <- s.metrics.readSeconds
}
