package console

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"sync"
)

// CommandStats holds the counters and latency of one command, summed over all nodes since they started.
type CommandStats struct {
	Name   string    `json:"name"`
	Kind   string    `json:"kind,omitempty"` // "read", "write" or neither
	Calls  uint64    `json:"calls"`
	Failed uint64    `json:"failed"`
	P50    float64   `json:"p50"` // milliseconds
	P99    float64   `json:"p99"`
	Times  Histogram `json:"times"`
}

// gather requests a part of the Report from all nodes. silent names the nodes that did not respond.
func (col *collector) gather(ctx context.Context, query url.Values) (reports map[string]*Report, silent []string) {
	col.mu.Lock()
	m, members := col.members()
	nodes := col.dial(m, members)
	col.mu.Unlock()
	reports, silent = map[string]*Report{}, []string{}
	var mu sync.Mutex
	col.queryAll(ctx, nodes, func(*peerConn) url.Values { return query }, func(i int, r *Report, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			silent = append(silent, members[i].Name)
			return
		}
		reports[members[i].Name] = r
	})
	slices.SortFunc(silent, byName)
	return reports, silent
}

// commands serves the statistics of each command.
func (c *Console) commands(w http.ResponseWriter, r *http.Request) {
	reports, silent := c.collector.gather(r.Context(), url.Values{"part": {partCommands}})
	sums := map[string]*CommandStats{}
	for _, report := range reports {
		for _, one := range report.Commands {
			sum := sums[one.Name]
			if sum == nil {
				sum = &CommandStats{Name: one.Name, Kind: c.options.Kind(one.Name), Times: Histogram{}}
				sums[one.Name] = sum
			}
			sum.Calls, sum.Failed = sum.Calls+one.Calls, sum.Failed+one.Failed
			sum.Times.addAll(one.Times)
		}
	}
	all := make([]*CommandStats, 0, len(sums))
	for _, s := range sums {
		s.P50, s.P99 = s.Times.quantile(0.5), s.Times.quantile(0.99)
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b *CommandStats) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Name, b.Name))
	})
	writeJSON(w, map[string]any{"commands": all, "silent": silent})
}

// maxSlowCommands is the number of slow commands shown.
const maxSlowCommands = 200

// slow serves the merged slow logs of all nodes, newest first.
func (c *Console) slow(w http.ResponseWriter, r *http.Request) {
	reports, silent := c.collector.gather(r.Context(), url.Values{"part": {partSlow}})
	all := []SlowCommand{}
	for node, report := range reports {
		for _, s := range report.Slow {
			s.Node = node
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b SlowCommand) int { return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(b.Micros, a.Micros)) })
	writeJSON(w, map[string]any{"slow": all[:min(len(all), maxSlowCommands)], "silent": silent})
}
