package indexes

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	descIndexes = prometheus.NewDesc("ringkv_search_indexes",
		"Search indexes on this node, by state: ready, building or lacks_memory.", []string{"state"}, nil)
	descBytes = prometheus.NewDesc("ringkv_search_index_bytes",
		"Memory of the search indexes on this node.", nil, nil)
	descCursors = prometheus.NewDesc("ringkv_search_cursors",
		"Open cursors of aggregations.", nil, nil)
)

// queryMetrics describes the queries of this node's clients.
type queryMetrics struct {
	seconds  prometheus.Histogram
	timeouts prometheus.Counter
}

func newQueryMetrics() queryMetrics {
	return queryMetrics{
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ringkv_search_query_seconds", Help: "Duration of the queries of this node's clients, including any wait for a build.",
			Buckets: prometheus.ExponentialBuckets(250e-6, 4, 10),
		}),
		timeouts: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringkv_search_timeouts_total", Help: "Queries of this node's clients that have reached their timeout.",
		}),
	}
}

func (m queryMetrics) observe(took time.Duration, err error) {
	if m.seconds.Observe(took.Seconds()); errors.Is(err, errTimeout) {
		m.timeouts.Inc()
	}
}

// Collect emits the metrics of search.
func (s *Service) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}
	status, lackMemory, bytes := s.local.status(), 0, 0
	for _, b := range status.Builds {
		if b.LacksMemory {
			lackMemory++
		}
	}
	for _, x := range s.local.all() {
		bytes += int(x.Memory().Live)
	}
	gauge(descIndexes, status.Count-len(status.Builds), "ready")
	gauge(descIndexes, len(status.Builds)-lackMemory, "building")
	gauge(descIndexes, lackMemory, "lacks_memory")
	gauge(descBytes, bytes)
	gauge(descCursors, s.cursors.count())
	s.metrics.seconds.Collect(ch)
	s.metrics.timeouts.Collect(ch)
}
