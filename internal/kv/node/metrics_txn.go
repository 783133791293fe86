package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/node/txn"
)

var (
	descMultiSlot  = desc("multi_slot_commands_total", "Commands with keys in several hash slots, estimated from a sample under load.")
	descTxns       = desc("cross_partition_transactions_total", "Commands, transactions and scripts that this node ran across partitions.")
	descTxnRetries = desc("cross_partition_retries_total", "Repeated attempts of cross-partition transactions, by reason.", "reason")
	descConfirmed  = desc("cross_partition_read_confirmations_total", "Reads across partitions that needed a second round.")
	descEpochs     = desc("epochs_total", "Shared transactions that this node ran as a sequencer.")
	descEpochCalls = desc("epoch_calls_total", "Commands, transactions and pipelines in those epochs.")
	descLockWaits  = desc("lock_waits_total", "Writes that waited for a transaction's lock in the partitions that this node leads.")
	descLockTime   = desc("lock_wait_seconds_total", "Time from the start of those waits until the writes completed.")
)

func (c collector) collectTransactions(ch chan<- prometheus.Metric) {
	counter := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
	}
	stats := c.n.txns.Stats()
	counter(descMultiSlot, float64(c.n.keyStats.MultiSlotCommands()))
	counter(descTxns, float64(stats.Calls.Load()))
	for why := range txn.RetryReasons {
		counter(descTxnRetries, float64(stats.Retries[why].Load()), why.String())
	}
	counter(descConfirmed, float64(stats.Confirmations.Load()))
	counter(descEpochs, float64(stats.Epochs.Load()))
	counter(descEpochCalls, float64(stats.EpochCalls.Load()))
	waits, waited := c.n.router.LockWaits()
	counter(descLockWaits, float64(waits))
	counter(descLockTime, waited.Seconds())
}
