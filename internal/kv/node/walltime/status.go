package walltime

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Status returns what the node reports about its time.
func (c *Clock) Status() cluster.ClockStatus {
	s := c.state.Load()
	status := cluster.ClockStatus{Now: cluster.Millis(c.WallMillis()), SkewMillis: s.skew.Milliseconds(), IsIgnored: s.source != fromSystem}
	if log := c.logTime(); log-int64(status.Now) > cluster.MaxLogAhead.Milliseconds() {
		status.LogTime = cluster.Millis(log)
	}
	return status
}

// logTime returns the latest time in the node's replicas, in Unix milliseconds.
func (c *Clock) logTime() (latest int64) {
	for _, r := range c.config.Replicas.All() {
		latest = max(latest, r.Time())
	}
	return latest
}

// Problems returns the entries for cluster.NodeStatus.Problems.
func Problems(s cluster.ClockStatus) (problems []string) {
	if s.SkewMillis != 0 {
		direction, consequence := "ahead", "the nodes cannot tell which clock is right"
		if s.SkewMillis < 0 {
			direction = "behind"
		}
		if s.IsIgnored {
			consequence = "the node ignores it"
		}
		problems = append(problems, fmt.Sprintf("its clock is %s %s, and %s: check the time synchronization (NTP) of its machine",
			(time.Duration(s.SkewMillis)*time.Millisecond).Abs().Round(time.Second), direction, consequence))
	}
	if s.LogTime != 0 {
		problems = append(problems, fmt.Sprintf("keys do not expire, because the log is dated %s, which is in the future: set the clock if "+
			"it is behind, and otherwise run kvctl resettime (kubectl kv resettime) on the primary cluster",
			time.UnixMilli(int64(s.LogTime)).UTC().Format(time.RFC3339)))
	}
	return problems
}

var (
	descTime = prometheus.NewDesc("ringkv_time_seconds", "The time that the node uses, in seconds since the Unix epoch.", nil, nil)
	descSkew = prometheus.NewDesc("ringkv_clock_skew_seconds",
		"How far the system clock is ahead of the other nodes, or has just stepped; 0 while the clocks agree.", nil, nil)
	descLogAhead = prometheus.NewDesc("ringkv_log_time_ahead_seconds",
		"How far the log is dated in the future, during which keys do not expire; 0 unless that is more than 5 seconds.", nil, nil)
)

// Collect sends the metrics.
func (c *Clock) Collect(ch chan<- prometheus.Metric) {
	s := c.Status()
	ch <- prometheus.MustNewConstMetric(descTime, prometheus.GaugeValue, float64(s.Now)/1000)
	ch <- prometheus.MustNewConstMetric(descSkew, prometheus.GaugeValue, float64(s.SkewMillis)/1000)
	ch <- prometheus.MustNewConstMetric(descLogAhead, prometheus.GaugeValue, s.LogAhead().Seconds())
}
