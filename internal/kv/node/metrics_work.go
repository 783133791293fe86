package node

import "github.com/prometheus/client_golang/prometheus"

// Divided by the number of commands, these show how well a cluster batches its work.
var (
	descEntries  = desc("log_entries_proposed_total", "Log entries that this node has appended as a leader.")
	descRequests = desc("peer_requests_total", "Requests sent to other nodes, such as forwarded commands and the steps of transactions.")
	descMessages = desc("peer_messages_sent_total", "Raft messages for other nodes, including heartbeats.")
)

func (c collector) collectWork(ch chan<- prometheus.Metric) {
	var entries, messages uint64
	for _, s := range c.n.replicas.shards {
		entries, messages = entries+s.entries.Load(), messages+s.messages.Load()
	}
	ch <- prometheus.MustNewConstMetric(descEntries, prometheus.CounterValue, float64(entries))
	ch <- prometheus.MustNewConstMetric(descRequests, prometheus.CounterValue, float64(c.n.mux.Sent()))
	ch <- prometheus.MustNewConstMetric(descMessages, prometheus.CounterValue, float64(messages))
}
