package manager

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// failureCounts counts failed operations by reason.
type failureCounts struct {
	mu       sync.Mutex
	failures map[cluster.BackupReason]float64 // guarded by mu
}

func (c *failureCounts) inc(reason cluster.BackupReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failures == nil {
		c.failures = map[cluster.BackupReason]float64{}
	}
	c.failures[reason]++
}

var (
	descRestorable = prometheus.NewDesc("ringkv_backup_restorable_timestamp_seconds",
		"Latest point in time to which the cluster can be restored, as Unix time; 0 if there is no backup. Reported only by the "+
			"backup manager.", nil, nil)
	descVerified = prometheus.NewDesc("ringkv_backup_last_verified_timestamp_seconds",
		"Unix time of the last successful backup verification; 0 if there was none. Reported only by the backup manager.", nil, nil)
	descComplete = prometheus.NewDesc("ringkv_backups",
		"Restorable backups. Reported only by the backup manager.", nil, nil)
	descStored = prometheus.NewDesc("ringkv_backups_stored_bytes",
		"Total size of the backups in the backup location. Reported only by the backup manager.", nil, nil)
	descRunning = prometheus.NewDesc("ringkv_backup_running",
		"1 while a backup is in progress. Reported only by the backup manager.", nil, nil)
	descEnabled = prometheus.NewDesc("ringkv_backups_enabled",
		"1 if the cluster has a backup location, even an unreadable one. Reported by every node.", nil, nil)
	descLogDelayed = prometheus.NewDesc("ringkv_backup_log_delayed",
		"1 while a node is late in archiving its log, by reason; otherwise absent. Reported only by the backup manager.", []string{"reason"}, nil)
	descFailures = prometheus.NewDesc("ringkv_backup_failures_total",
		"Failed backup operations on this node, by reason.", []string{"reason"}, nil)
)

// Collector returns a collector for the backup metrics.
func (mgr *Manager) Collector() prometheus.Collector { return collector{mgr} }

type collector struct{ mgr *Manager }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descRestorable, descVerified, descComplete, descStored, descRunning, descEnabled, descLogDelayed, descFailures,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	c.mgr.counts.mu.Lock()
	for reason, n := range c.mgr.counts.failures {
		ch <- prometheus.MustNewConstMetric(descFailures, prometheus.CounterValue, n, string(reason))
	}
	c.mgr.counts.mu.Unlock()
	enabled := 0.0
	if m, _ := c.mgr.opts.Host.Cluster(); backupsEnabled(m) && !c.mgr.isStandby() && c.mgr.hold() == nil {
		enabled = 1
	}
	ch <- prometheus.MustNewConstMetric(descEnabled, prometheus.GaugeValue, enabled)
	c.mgr.mu.Lock()
	o := c.mgr.active
	c.mgr.mu.Unlock()
	if o == nil {
		return
	}
	if delay := c.mgr.logDelay(); delay != nil {
		ch <- prometheus.MustNewConstMetric(descLogDelayed, prometheus.GaugeValue, 1, string(delay.Reason))
	}
	s := o.status()
	if s.ListedAt == 0 {
		return // zero gauges would suggest that there are no backups
	}
	verified, running, complete, stored := cluster.Millis(0), 0.0, 0, uint64(0)
	for _, b := range s.Backups {
		stored += b.Stored
		if b.Damage == "" && !b.Incomplete {
			complete++
		}
		if b.Damage == "" {
			verified = max(verified, b.Verified)
		}
	}
	if s.Running != nil && !s.Running.Verifying {
		running = 1
	}
	gauge := func(d *prometheus.Desc, v float64) { ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v) }
	gauge(descRestorable, float64(s.ArchivedTo)/1000)
	gauge(descVerified, float64(verified)/1000)
	gauge(descComplete, float64(complete))
	gauge(descStored, float64(stored))
	gauge(descRunning, running)
}
