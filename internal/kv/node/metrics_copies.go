package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var (
	descHoldsBack = desc("holds_back", "1 while the node keeps away from its backup location and its primary or standby, because it may "+
		"run on a copy of the volumes, by reason; otherwise absent.", "reason")
	descDuplicates = desc("duplicate_peers", "Processes that claim to be other nodes of the cluster, and are rejected.")
)

func collectCopies(status *cluster.OriginStatus, duplicates int, ch chan<- prometheus.Metric) {
	if status.Hold != nil {
		ch <- prometheus.MustNewConstMetric(descHoldsBack, prometheus.GaugeValue, 1, string(status.Hold.Reason))
	}
	ch <- prometheus.MustNewConstMetric(descDuplicates, prometheus.GaugeValue, float64(duplicates))
}
