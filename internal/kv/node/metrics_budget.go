package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/budget"
)

var (
	descBudget         = desc("budget_bytes", "Memory that requests, replies and messages of clients may take; 0 means no limit.")
	descBudgetUsed     = desc("budget_used_bytes", "Memory that requests, replies and messages of clients take.", "kind")
	descBudgetWaiting  = desc("budget_waiting", "Requests that wait for memory from the budget.")
	descBudgetRefusals = desc("budget_refusals_total", "Requests refused and clients disconnected because the budget was used up.")
)

func collectBudget(b *budget.Budget, ch chan<- prometheus.Metric) {
	ch <- prometheus.MustNewConstMetric(descBudget, prometheus.GaugeValue, float64(b.Limit()))
	for kind := range budget.Kind(budget.Kinds) {
		ch <- prometheus.MustNewConstMetric(descBudgetUsed, prometheus.GaugeValue, float64(b.UsedFor(kind)), kind.String())
	}
	ch <- prometheus.MustNewConstMetric(descBudgetWaiting, prometheus.GaugeValue, float64(b.Waiting()))
	ch <- prometheus.MustNewConstMetric(descBudgetRefusals, prometheus.CounterValue, float64(b.Refusals()))
}
