package resp

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// collector exports the server's statistics to Prometheus.
type collector struct{ server *Server }

// Collector returns the server's metrics, to be registered once.
func (s *Server) Collector() prometheus.Collector { return collector{s} }

var (
	descConnections = prometheus.NewDesc("ringkv_resp_connections",
		"Connected Redis clients.", nil, nil)
	descAccepted = prometheus.NewDesc("ringkv_resp_connections_accepted_total",
		"Redis client connections accepted.", nil, nil)
	descRejected = prometheus.NewDesc("ringkv_resp_connections_rejected_total",
		"Connections rejected because the client limit was reached.", nil, nil)
	descProtocol = prometheus.NewDesc("ringkv_resp_protocol_errors_total",
		"Connections closed because of a protocol error.", nil, nil)
	descIn = prometheus.NewDesc("ringkv_resp_read_bytes_total",
		"Bytes received from Redis clients.", nil, nil)
	descOut = prometheus.NewDesc("ringkv_resp_written_bytes_total",
		"Bytes sent to Redis clients.", nil, nil)
	descDelivered = prometheus.NewDesc("ringkv_messages_delivered_total",
		"Pub/sub messages delivered to subscribers, counted once per client.", nil, nil)
	descSubscriptions = prometheus.NewDesc("ringkv_subscribed_topics",
		"Channels, patterns and shard channels with subscribers on this node.", []string{"kind"}, nil)
	descOutputLimit = prometheus.NewDesc("ringkv_resp_output_limit_total",
		"Redis clients disconnected for not reading their replies or messages.", nil, nil)
	descBlocked = prometheus.NewDesc("ringkv_resp_blocked_clients",
		"Redis clients waiting in a blocking command, or paused by CLIENT PAUSE.", nil, nil)
	descTracking = prometheus.NewDesc("ringkv_resp_tracking_clients",
		"Redis clients with CLIENT TRACKING enabled for client-side caching.", nil, nil)
	descHits = prometheus.NewDesc("ringkv_resp_key_hits_total",
		"Keys that reads found.", nil, nil)
	descMisses = prometheus.NewDesc("ringkv_resp_key_misses_total",
		"Keys that reads did not find.", nil, nil)
	descSlow = prometheus.NewDesc("ringkv_resp_slow_commands_total",
		"Commands that exceeded the SLOWLOG threshold.", nil, nil)
	descScripts = prometheus.NewDesc("ringkv_scripts_cached",
		"Scripts in this node's cache for EVALSHA.", nil, nil)
	descErrors = prometheus.NewDesc("ringkv_resp_errors_total",
		"Error replies by prefix, such as CLUSTERDOWN, OOM or WRONGTYPE. Nonstandard errors from scripts count as other.",
		[]string{"error"}, nil)
	descFailed = prometheus.NewDesc("ringkv_resp_command_errors_total",
		"Commands that returned an error.", []string{"command"}, nil)
	descSeconds = prometheus.NewDesc("ringkv_resp_command_seconds",
		"Time from reading a command until its reply is ready. Pipelined commands each count the time of the whole pipeline.",
		[]string{"command"}, nil)
)

// Describe implements prometheus.Collector.
func (collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descConnections, descAccepted, descRejected, descProtocol, descIn, descOut, descDelivered, descSubscriptions, descOutputLimit,
		descLogins, descPlaintextLogins, descDenied, descWithoutLogin, descFailed, descSeconds,
		descBlocked, descTracking, descHits, descMisses, descSlow, descScripts, descErrors,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c.server
	connected, blocked := s.openConns(), s.pause.waiters.Load()
	for _, c := range connected {
		if c.client.IsBlocked() {
			blocked++
		}
	}
	s.collectLookups(false)
	t := s.stats.totals()
	counter := func(d *prometheus.Desc, n uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	gauge := func(d *prometheus.Desc, n int) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n))
	}
	scripts, _ := s.scripts.Count()
	gauge(descConnections, len(connected))
	gauge(descBlocked, int(blocked))
	gauge(descTracking, s.trackingCounts().Clients)
	gauge(descScripts, int(scripts))
	counter(descHits, t.hits)
	counter(descMisses, t.misses)
	counter(descSlow, s.slowlog.count())
	for label, n := range s.stats.errorKinds() {
		counter(descErrors, n, label)
	}
	counter(descAccepted, s.stats.connections.Load())
	counter(descRejected, s.stats.rejected.Load())
	counter(descProtocol, s.stats.protocolErrors.Load())
	counter(descIn, t.bytesIn)
	counter(descOut, t.bytesOut)
	counter(descDelivered, s.subscriptions.delivered.Load())
	counter(descOutputLimit, s.stats.outputLimit.Load())
	for kind, label := range []string{"channel", "pattern", "shardchannel"} {
		out <- prometheus.MustNewConstMetric(descSubscriptions, prometheus.GaugeValue,
			float64(s.subscriptions.topicCount(subscriptionKind(kind))), label)
	}
	s.collectLogins(out)
	for _, cs := range s.stats.commandStats(false) {
		counter(descFailed, cs.Failed, cs.Spec.FullName)
		buckets := make(map[float64]uint64, latencyBuckets)
		below := uint64(0)
		for i, n := range cs.Latency[:latencyBuckets-1] {
			below += n
			buckets[float64(uint64(1)<<i)/1e6] = below
		}
		out <- prometheus.MustNewConstHistogram(descSeconds, cs.Calls, cs.Time.Seconds(), buckets, cs.Spec.FullName)
	}
}

// count returns the total number of slow commands recorded.
func (s *slowlog) count() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(s.nextID)
}

// errorKinds returns error counts by error code. Codes that are not short uppercase words count as "other".
func (s *stats) errorKinds() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	kinds := map[string]uint64{}
	for kind, n := range s.errors {
		if len(kind) > 24 || strings.Trim(kind, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
			kind = "other"
		}
		kinds[kind] += n
	}
	return kinds
}
