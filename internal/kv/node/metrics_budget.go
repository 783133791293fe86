package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

var (
	descBudget         = desc("budget_bytes", "Memory limit for client requests, replies and pub/sub messages; 0 means no limit.")
	descBudgetUsed     = desc("budget_used_bytes", "Memory used by client requests, replies and pub/sub messages.", "kind")
	descBudgetWaiting  = desc("budget_waiting", "Requests waiting for memory from the budget.")
	descBudgetRefusals = desc("budget_refusals_total", "Requests rejected and clients disconnected because the budget was exhausted.")
)

func collectBudget(b *budget.Budget, ch chan<- prometheus.Metric) {
	ch <- prometheus.MustNewConstMetric(descBudget, prometheus.GaugeValue, float64(b.Limit()))
	for kind := range budget.Kind(budget.Kinds) {
		ch <- prometheus.MustNewConstMetric(descBudgetUsed, prometheus.GaugeValue, float64(b.UsedFor(kind)), kind.String())
	}
	ch <- prometheus.MustNewConstMetric(descBudgetWaiting, prometheus.GaugeValue, float64(b.Waiting()))
	ch <- prometheus.MustNewConstMetric(descBudgetRefusals, prometheus.CounterValue, float64(b.Refusals()))
}
