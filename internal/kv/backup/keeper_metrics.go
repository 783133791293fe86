package backup

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// counts are how often something went wrong, by reason.
type counts struct {
	mu       sync.Mutex
	failures map[cluster.BackupReason]float64 // guarded by mu
}

func (c *counts) fail(reason cluster.BackupReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failures == nil {
		c.failures = map[cluster.BackupReason]float64{}
	}
	c.failures[reason]++
}

var (
	descRestorable = prometheus.NewDesc("ringkv_backup_restorable_timestamp_seconds",
		"The latest moment that the cluster can be restored to, in seconds since 1970; 0 if there is no backup. Only the node that looks after the backups has it.", nil, nil)
	descVerified = prometheus.NewDesc("ringkv_backup_last_verified_timestamp_seconds",
		"When a backup was last read back and was whole, in seconds since 1970; 0: never. Only the node that looks after the backups has it.", nil, nil)
	descWhole = prometheus.NewDesc("ringkv_backups",
		"Backups that can be restored. Only the node that looks after the backups has it.", nil, nil)
	descStored = prometheus.NewDesc("ringkv_backups_stored_bytes",
		"Bytes that all backups take in their place. Only the node that looks after the backups has it.", nil, nil)
	descRunning = prometheus.NewDesc("ringkv_backup_running",
		"1 while a backup is being made. Only the node that looks after the backups has it.", nil, nil)
	descEnabled = prometheus.NewDesc("ringkv_backups_enabled",
		"1 if the cluster has a backup location, whether or not it can be read. Every node has it.", nil, nil)
	descFailures = prometheus.NewDesc("ringkv_backup_failures_total",
		"How often work with backups failed on this node, by reason.", []string{"reason"}, nil)
)

// Collector returns the metrics of the backups.
func (k *Keeper) Collector() prometheus.Collector { return collector{k} }

type collector struct{ k *Keeper }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descRestorable, descVerified, descWhole, descStored, descRunning, descEnabled, descFailures} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	c.k.counts.mu.Lock()
	for reason, n := range c.k.counts.failures {
		ch <- prometheus.MustNewConstMetric(descFailures, prometheus.CounterValue, n, string(reason))
	}
	c.k.counts.mu.Unlock()
	enabled := 0.0
	if m, _ := c.k.o.Host.Cluster(); backsUp(m) {
		enabled = 1
	}
	ch <- prometheus.MustNewConstMetric(descEnabled, prometheus.GaugeValue, enabled)
	c.k.mu.Lock()
	o := c.k.office
	c.k.mu.Unlock()
	if o == nil {
		return
	}
	s := o.status()
	if s.Looked == 0 {
		return // it would look as if there was no backup
	}
	verified, running, whole, stored := cluster.Millis(0), 0.0, 0, uint64(0)
	for _, b := range s.Backups {
		stored += b.Stored
		if b.Damage == "" && !b.Incomplete {
			whole++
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
	gauge(descWhole, float64(whole))
	gauge(descStored, float64(stored))
	gauge(descRunning, running)
}
